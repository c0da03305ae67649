// Computes medians and ranges, and formats the throughput tables.
#include "harness/results.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace rowq::bench {

namespace {

template <typename Value>
std::vector<double> values(const Series& series, std::size_t workers, Value value) {
    const auto& samples = series.samples;
    std::vector<double> values;
    for (const Throughput& sample :
         series.consumer.uses_workers ? samples.at(workers) : samples.begin()->second)
        values.push_back(value(sample));
    return values;
}

} // namespace

std::vector<double> Series::rates(std::size_t workers) const {
    return values(*this, workers, [](const Throughput& sample) { return sample.jobs_per_second; });
}

CpuTime Series::cpu_per_job(std::size_t workers) const {
    return {
        median(values(
            *this, workers, [](const Throughput& sample) { return sample.cpu_per_job.client; })),
        median(values(
            *this, workers, [](const Throughput& sample) { return sample.cpu_per_job.server; }))};
}

std::vector<double> CaseResults::ratios(const Series& other, std::size_t workers) const {
    auto ratios = series.front().rates(workers);
    const auto others = other.rates(workers);
    for (std::size_t round = 0; round < ratios.size(); ++round) ratios[round] /= others[round];
    return ratios;
}

std::string median_and_range(std::vector<double> values, int digits) {
    const auto [lowest, highest] = std::ranges::minmax(values);
    return fmt::format(
        "{:.{}f} ({:.{}f} to {:.{}f})", median(std::move(values)), digits, lowest, digits, highest,
        digits);
}

double quantile(std::vector<double> values, double fraction) {
    std::ranges::sort(values);
    const auto index = static_cast<std::size_t>(fraction * static_cast<double>(values.size()));
    return values.at(std::min(index, values.size() - 1));
}

double median(std::vector<double> values) { return quantile(std::move(values), 0.5); }

std::string throughput_table(const CaseResults& results, const std::vector<std::size_t>& workers) {
    std::string text;
    const auto line = [&](std::string_view name, const auto& cell) {
        text += fmt::format("| {:<28} |", name);
        for (const std::size_t count : workers) text += fmt::format(" {:>25} |", cell(count));
        text += '\n';
    };
    line(results.name, [](std::size_t count) {
        return fmt::format("{} worker{}", count, count == 1 ? "" : "s");
    });
    line("---", [](std::size_t) { return "---:"; });
    for (const Series& each : results.series)
        line(each.consumer.name, [&](std::size_t count) {
            return median_and_range(each.rates(count), 0);
        });
    for (const Series& each : results.series) {
        if (&each == &results.series.front()) continue;
        line(fmt::format("rowq / {}", each.consumer.name), [&](std::size_t count) {
            return median_and_range(results.ratios(each, count), 2);
        });
    }
    for (const Series& each : results.series) {
        if (each.consumer.is_peer()) continue; // runs in another process, and includes its setup
        line(fmt::format("CPU us, {}", each.consumer.name), [&](std::size_t count) {
            const CpuTime cost = each.cpu_per_job(count);
            return fmt::format("{:.0f} + {:.0f}", cost.client, cost.server);
        });
    }
    return text;
}

} // namespace rowq::bench
