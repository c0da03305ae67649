// Computes medians and ranges, and formats the throughput tables.
#include "results.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace rowq::bench {

namespace {

template <typename Value>
std::vector<double> values(const Measured& measured, std::size_t workers, Value value) {
    const auto& speeds = measured.speeds;
    std::vector<double> values;
    for (const Speed& speed : measured.way.by_workers ? speeds.at(workers) : speeds.begin()->second)
        values.push_back(value(speed));
    return values;
}

} // namespace

std::vector<double> Measured::rates(std::size_t workers) const {
    return values(*this, workers, [](const Speed& speed) { return speed.rows_a_second; });
}

Processor Measured::a_row(std::size_t workers) const {
    return {
        median(values(*this, workers, [](const Speed& speed) { return speed.a_row.client; })),
        median(values(*this, workers, [](const Speed& speed) { return speed.a_row.server; }))};
}

std::vector<double> Queue::ratios(const Measured& other, std::size_t workers) const {
    auto ratios = ways.front().rates(workers);
    const auto others = other.rates(workers);
    for (std::size_t round = 0; round < ratios.size(); ++round) ratios[round] /= others[round];
    return ratios;
}

std::string shown(std::vector<double> values, int digits) {
    const auto [lowest, highest] = std::ranges::minmax(values);
    return fmt::format(
        "{:.{}f} ({:.{}f} to {:.{}f})", median(std::move(values)), digits, lowest, digits, highest,
        digits);
}

double median(std::vector<double> values) {
    std::ranges::sort(values);
    return values[values.size() / 2];
}

std::string table_of(const Queue& queue, const std::vector<std::size_t>& workers) {
    std::string text;
    const auto line = [&](std::string_view name, const auto& cell) {
        text += fmt::format("| {:<28} |", name);
        for (const std::size_t count : workers) text += fmt::format(" {:>25} |", cell(count));
        text += '\n';
    };
    line(queue.name, [](std::size_t count) {
        return fmt::format("{} worker{}", count, count == 1 ? "" : "s");
    });
    line("---", [](std::size_t) { return "---:"; });
    for (const Measured& each : queue.ways)
        line(each.way.name, [&](std::size_t count) { return shown(each.rates(count), 0); });
    for (const Measured& each : queue.ways) {
        if (&each == &queue.ways.front()) continue;
        line(fmt::format("rowq / {}", each.way.name), [&](std::size_t count) {
            return shown(queue.ratios(each, count), 2);
        });
    }
    for (const Measured* each : {&queue.ways.front(), &queue.ways.back()})
        line(fmt::format("CPU us, {}", each->way.name), [&](std::size_t count) {
            const Processor cost = each->a_row(count);
            return fmt::format("{:.0f} + {:.0f}", cost.client, cost.server);
        });
    return text;
}

} // namespace rowq::bench
