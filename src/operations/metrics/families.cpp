#include "operations/metrics/families.hpp"

#include <rowq/internal/text.hpp>

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>

namespace rowq::detail::metrics {

std::string label_value(std::string_view name) {
    constexpr std::size_t max_bytes = 128;
    auto safe = printable(on_one_line(shortened(name, max_bytes)));
    if (safe == name) return safe;
    std::uint32_t hash = 2'166'136'261U; // FNV-1a, which is the same in every process
    for (const char c : name) hash = (hash ^ static_cast<unsigned char>(c)) * 16'777'619U;
    return fmt::format("{}~{:08x}", safe, hash);
}

Labels with_label(Labels labels, std::string name, std::string_view value) {
    labels.push_back({std::move(name), std::string(value)});
    return labels;
}

void Families::counter(const MetricName& metric, const Labels& labels, double value) {
    add(metric, prometheus::MetricType::Counter, labels).counter.value = value;
}

void Families::histogram(
    const MetricName& metric, const Labels& labels, prometheus::ClientMetric::Histogram value) {
    add(metric, prometheus::MetricType::Histogram, labels).histogram = std::move(value);
}

prometheus::ClientMetric& Families::add(
    const MetricName& metric, prometheus::MetricType type, const Labels& labels) {
    auto family = std::ranges::find(families_, metric.name, &prometheus::MetricFamily::name);
    if (family == families_.end())
        family = families_.insert(
            family, {std::string(metric.name), std::string(metric.help), type, {}});
    auto& sample = family->metric.emplace_back();
    sample.label = labels;
    return sample;
}

} // namespace rowq::detail::metrics
