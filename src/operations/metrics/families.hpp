// Collects the samples of one scrape.
#pragma once

#include <prometheus/client_metric.h>
#include <prometheus/metric_family.h>

#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace rowq::detail::metrics {

using Labels = std::vector<prometheus::ClientMetric::Label>;

// Makes an untrusted name safe as a label value. A name that is too long or not printable UTF-8 is
// changed and gets a hash, so that different names stay different.
[[nodiscard]] std::string label_value(std::string_view name);

// Returns the labels with one more.
[[nodiscard]] Labels with_label(Labels labels, std::string name, std::string_view value);

struct MetricName {
    std::string_view name;
    std::string_view help;
};

// Groups samples by metric, as the exposition format requires. Label values must be safe already.
class Families {
public:
    template <class Number>
    void gauge(const MetricName& metric, const Labels& labels, Number value) {
        add(metric, prometheus::MetricType::Gauge, labels).gauge.value = static_cast<double>(value);
    }
    void counter(const MetricName& metric, const Labels& labels, double value);
    void histogram(
        const MetricName& metric, const Labels& labels, prometheus::ClientMetric::Histogram value);

    [[nodiscard]] std::vector<prometheus::MetricFamily> take() { return std::move(families_); }

private:
    prometheus::ClientMetric& add(
        const MetricName& metric, prometheus::MetricType type, const Labels& labels);

    std::vector<prometheus::MetricFamily> families_;
};

} // namespace rowq::detail::metrics
