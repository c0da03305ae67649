#include "metrics/event_metrics.hpp"

#include <rowq/metrics.hpp>

#include <new>
#include <utility>

namespace rowq {

Metrics::Metrics(std::shared_ptr<Observer> next)
    : events_(std::make_unique<detail::metrics::EventMetrics>()), next_(std::move(next)) {}

Metrics::~Metrics() = default;

void Metrics::on(const Event& event) noexcept {
    try {
        events_->record(event);
    } catch (const std::bad_alloc&) {
        // An event that is not counted must not stop job processing.
    }
    if (next_) next_->on(event);
}

} // namespace rowq
