#include "bench/report.hpp"

#include "output.hpp"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <cmath>
#include <vector>

namespace rowq::cli::bench {

namespace {

double in_milliseconds(Seconds time) { return std::round(time.count() * 1e6) / 1e3; }

nlohmann::json rate_json(const Rate& rate) {
    return {{"jobs", rate.jobs}, {"per_second", std::round(rate.per_second * 100) / 100}};
}

std::string rate_text(const Rate& rate) {
    return fmt::format("{:.{}f}/s", rate.per_second, rate.per_second < 10 ? 1 : 0);
}

std::string latency_text(Seconds time) { return fmt::format("{:.2f} ms", in_milliseconds(time)); }

nlohmann::json measurement_json(const Settings& settings, const Result& result) {
    if (result.skipped) return {{"claim", result.claim}, {"skipped", *result.skipped}};
    auto latency = rate_json(result.load);
    latency["p50_ms"] = in_milliseconds(result.p50);
    latency["p99_ms"] = in_milliseconds(result.p99);
    return {
        {"claim", result.claim},
        {"workers", settings.workers},
        {"handler_time_ms", settings.handler_time.count()},
        {"payload_size", settings.payload_size},
        {"push", rate_json(result.push)},
        {"throughput", rate_json(result.throughput)},
        {"latency", latency}};
}

} // namespace

void print_as_json(const Settings& settings, const Result& result) {
    print_unbuffered(format_json_line(measurement_json(settings, result)));
}

void print_as_text(const Settings& settings, std::span<const Result> results) {
    std::vector<std::vector<std::string>> rows;
    for (const auto& result : results) {
        if (result.skipped) continue;
        rows.push_back(
            {result.claim, rate_text(result.push), rate_text(result.throughput),
             latency_text(result.p50), latency_text(result.p99), rate_text(result.load)});
    }
    if (!rows.empty()) {
        print_unbuffered(format_table({"CLAIM", "PUSH", "THROUGHPUT", "P50", "P99", "LOAD"}, rows));
        print_unbuffered(fmt::format(
            "\nWorkers: {}. Handler time: {} ms. Payload: {} bytes.\n"
            "P50 and P99 are the latency from push to handler start, at the given load.\n",
            settings.workers, settings.handler_time.count(), settings.payload_size));
    }
    for (const auto& result : results) {
        if (result.skipped)
            print_unbuffered(fmt::format("{} was skipped: {}\n", result.claim, *result.skipped));
    }
}

} // namespace rowq::cli::bench
