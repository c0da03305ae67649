#include "metrics/limit_series.hpp"

#include <algorithm>
#include <chrono>

namespace rowq::detail::metrics {

void collect_limits(
    std::string_view table, std::span<const LimitStatus> limits, Families& families) {
    constexpr std::size_t max_reported = 200;
    for (const auto& status : limits.first(std::min(limits.size(), max_reported))) {
        const Limit& limit = status.limit;
        const Labels labels{
            {"table", label_value(table)},
            {"queue", label_value(limit.queue.empty() ? table : limit.queue)},
            {"scope", limit.per_key ? "key" : "queue"}};
        families.gauge(
            {"rowq_limit_reached", "Queues or partition keys that cannot start a job now."}, labels,
            status.reached);
        if (limit.concurrency) {
            families.gauge(
                {"rowq_limit_concurrency", "Jobs that may be in flight at once."}, labels,
                *limit.concurrency);
            families.gauge(
                {"rowq_limit_slots_in_use", "Concurrency slots that workers hold."}, labels,
                status.slots_in_use);
        }
        if (limit.rate)
            families.gauge(
                {"rowq_limit_jobs_per_second", "How fast jobs may start."}, labels,
                static_cast<double>(limit.rate->jobs) /
                    std::chrono::duration<double>(limit.rate->period).count());
    }
}

} // namespace rowq::detail::metrics
