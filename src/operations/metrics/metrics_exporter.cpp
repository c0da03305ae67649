// Assembles a scrape from the event counters, the broker's health and the backlog of tables.
#include "core/foundation/platform/threads.hpp"
#include "core/foundation/runtime/deadline.hpp"
#include "operations/metrics/backlog_series.hpp"
#include "operations/metrics/event_metrics.hpp"
#include "operations/metrics/families.hpp"

#include <rowq/admin.hpp>
#include <rowq/broker.hpp>
#include <rowq/limit.hpp>
#include <rowq/metrics.hpp>

#include <prometheus/text_serializer.h>

#include <algorithm>
#include <chrono>
#include <exception>
#include <future>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

namespace rowq::detail::metrics {

namespace {

constexpr std::chrono::milliseconds max_reading_wait{200};

std::optional<TableStats> try_stats(const Admin& admin) try {
    return admin.stats();
} catch (const std::exception&) {
    return std::nullopt;
}

std::vector<LimitStatus> try_limits(const Admin& admin) try {
    auto limits = admin.limits();
    std::erase_if(
        limits, [](const LimitStatus& one) { return one.limit.partition_key.has_value(); });
    return limits;
} catch (const std::exception&) {
    return {};
}

std::optional<ScheduleStats> try_schedule_stats(const Admin& admin) try {
    return admin.schedule_stats();
} catch (const std::exception&) {
    return std::nullopt;
}

// Turns the limits of a table into a bounded number of series.
// Reports the first 200 limits. Partition keys get no series of their own.
void collect_limits(
    std::string_view table, std::span<const LimitStatus> limits, Families& families) {
    constexpr std::size_t max_reported = 200;
    for (const auto& status : limits.first(std::min(limits.size(), max_reported))) {
        const Limit& limit = status.limit;
        const Labels labels{
            {"table", label_value(table)},
            {"queue", label_value(limit.queue.empty() ? table : limit.queue)},
            {"per", limit.per_partition_key ? "key" : "queue"}};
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

} // namespace

// Reads the stats of a table in the background, so that a scrape never depends on the database.
// Runs at most one reading at a time, and none unless asked. The destructor waits for it. Thread
// safe.
class BacklogReader {
public:
    struct Reading {
        std::optional<TableStats> stats; // empty if the reading failed
        std::vector<LimitStatus> limits; // empty if they could not be read
        runtime::Stopwatch age;
        std::optional<ScheduleStats> schedules; // empty if that part failed
    };

    BacklogReader(Admin admin, std::chrono::milliseconds refresh)
        : admin_(std::move(admin)), refresh_(refresh) {}

    // Starts a reading, unless one is in progress or the latest is recent.
    void refresh() {
        const std::lock_guard lock(mutex_);
        adopt_finished_reading();
        if (in_progress_.valid()) return;
        if (latest_ &&
            std::chrono::floor<std::chrono::milliseconds>(latest_->age.elapsed()) < refresh_)
            return;
        waits_end_ = runtime::Deadline::after(max_reading_wait);
        std::packaged_task<std::shared_ptr<const Reading>()> read([this] {
            auto stats = try_stats(admin_);
            const auto schedules = stats ? try_schedule_stats(admin_) : std::nullopt;
            auto limits = stats ? try_limits(admin_) : std::vector<LimitStatus>();
            return std::make_shared<const Reading>(
                Reading{std::move(stats), std::move(limits), {}, schedules});
        });
        auto result = read.get_future();
        thread_ = platform::start_thread("rowq-backlog", std::move(read));
        in_progress_ = std::move(result);
    }

    // Returns the latest finished reading, or null if there is none. First waits for a reading in
    // progress until it has run for 200 ms.
    [[nodiscard]] std::shared_ptr<const Reading> latest() {
        std::unique_lock lock(mutex_);
        if (const auto reading = in_progress_; reading.valid()) {
            const auto deadline = waits_end_;
            lock.unlock();
            deadline.wait(reading);
            lock.lock();
        }
        adopt_finished_reading();
        return latest_;
    }

private:
    // Requires mutex_.
    void adopt_finished_reading() {
        if (in_progress_.valid() && runtime::Deadline().wait(in_progress_))
            latest_ = std::exchange(in_progress_, {}).get();
    }

    const Admin admin_;
    const std::chrono::milliseconds refresh_;
    std::mutex mutex_; // guards what follows
    std::shared_ptr<const Reading> latest_;
    runtime::Deadline waits_end_; // for the reading in progress
    std::shared_future<std::shared_ptr<const Reading>> in_progress_;
    std::jthread thread_; // declared last, because it uses admin_
};

} // namespace rowq::detail::metrics

namespace rowq {

namespace {

using detail::metrics::Families;
using detail::metrics::label_value;
using detail::metrics::Labels;

void collect_health(const Health& health, Families& families) {
    families.gauge({"rowq_live", "0 if only a restart helps."}, {}, health.live);
    families.gauge(
        {"rowq_ready", "1 if the broker runs and its latest use of the database succeeded."}, {},
        health.ready);
    families.gauge(
        {"rowq_pool_size", "Maximum number of pooled connections."}, {}, health.pool.size);
    families.gauge(
        {"rowq_pool_in_use", "Connections that are checked out."}, {}, health.pool.in_use);
    families.gauge(
        {"rowq_pool_waiting", "Threads that wait for a connection."}, {}, health.pool.waiting);
    for (const auto& one : health.subscriptions) {
        const Labels labels{
            {"table", label_value(one.table)}, {"queue", label_value(one.subscription)}};
        const auto worker_labels =
            one.worker_pool.empty()
                ? labels
                : detail::metrics::with_label(labels, "worker_pool", label_value(one.worker_pool));
        families.gauge(
            {"rowq_workers", "Handlers that may run at once."}, worker_labels, one.workers);
        families.gauge(
            {"rowq_workers_busy", "Workers that cannot take a job now."}, worker_labels, one.busy);
        families.gauge(
            {"rowq_jobs_in_flight", "Jobs that are claimed and not yet settled."}, labels,
            one.in_flight);
        families.gauge(
            {"rowq_jobs_stuck", "Jobs that still run long after their timeout."}, labels,
            one.stuck);
        families.gauge(
            {"rowq_subscription_paused", "1 if this process has seen a pause."}, labels,
            one.paused);
    }
}

void collect_schedules(const ScheduleStats& stats, const Labels& labels, Families& families) {
    if (stats.active + stats.paused + stats.failing + stats.retired == 0) return;
    const auto count = [&](std::string_view state, std::int64_t schedules) {
        families.gauge(
            {"rowq_schedules", "Schedules of the table, by state."},
            detail::metrics::with_label(labels, "state", state), schedules);
    };
    count("active", stats.active);
    count("paused", stats.paused);
    count("failing", stats.failing);
    count("retired", stats.retired);
    families.gauge(
        {"rowq_schedule_overdue_seconds", "How long the earliest scheduled run has been due."},
        labels, std::chrono::duration<double>(stats.overdue).count());
}

} // namespace

namespace detail::metrics {

class WatchedTable {
public:
    WatchedTable(Broker& reader, const AnyTable& table, const BacklogOptions& options)
        : name_(table.name()),
          reader_(Admin(reader, table), options.refresh),
          series_(name_, options.max_queues) {}

    void refresh() { reader_.refresh(); }

    void collect(const Health& health, Families& families) {
        const auto reading = reader_.latest();
        const Labels labels{{"table", label_value(name_)}};
        families.gauge(
            {"rowq_backlog_up", "1 if the latest reading of the table succeeded."}, labels,
            reading && reading->stats);
        if (!reading || !reading->stats) return;
        const std::chrono::duration<double> age = reading->age.elapsed();
        families.gauge(
            {"rowq_backlog_age_seconds", "Time since the rowq_queue_* values were read."}, labels,
            age.count());
        families.gauge(
            {"rowq_wakeups_pending",
             "1 if a worker has yet to check whether waiting jobs can go on."},
            labels, reading->stats->has_pending_wakeups);
        if (reading->schedules) collect_schedules(*reading->schedules, labels, families);
        const std::lock_guard lock(mutex_);
        for (const auto& one : health.subscriptions) {
            if (one.table == name_) series_.include(one.subscription);
        }
        series_.collect(*reading->stats, families);
        collect_limits(name_, reading->limits, families);
    }

private:
    std::string name_;
    detail::metrics::BacklogReader reader_;
    std::mutex mutex_;
    detail::metrics::BacklogSeries series_; // guarded by mutex_
};

} // namespace detail::metrics

using detail::metrics::WatchedTable;

struct MetricsExporter::State {
    [[nodiscard]] std::vector<WatchedTable*> watched() {
        const std::lock_guard lock(mutex);
        std::vector<WatchedTable*> all;
        for (auto& [name, table] : tables) all.push_back(&table);
        return all;
    }

    std::shared_ptr<const Metrics> metrics;
    std::function<Health()> read_health; // null, like `metrics`, if only tables are reported
    std::mutex mutex;
    std::map<std::string, WatchedTable> tables; // guarded by mutex; nothing is ever removed
};

MetricsExporter::MetricsExporter() : state_(std::make_shared<State>()) {}

MetricsExporter::MetricsExporter(std::shared_ptr<const Metrics> metrics, const Broker& broker)
    : MetricsExporter() {
    state_->metrics = std::move(metrics);
    state_->read_health = detail::health_reader(broker);
    if (!state_->metrics)
        throw Error(
            ErrorCode::invalid_config,
            "the exporter's metrics are null: pass the broker's observer");
}

void MetricsExporter::watch(
    Broker& reader, const AnyTable& table, const BacklogOptions& options) const {
    const std::lock_guard lock(state_->mutex);
    if (!state_->tables.try_emplace(std::string(table.name()), reader, table, options).second)
        throw Error(
            ErrorCode::invalid_config, "the table is watched already: watch each table once")
            .at(table.name(), "");
}

std::vector<prometheus::MetricFamily> MetricsExporter::collect() const {
    const auto tables = state_->watched();
    for (auto* const table : tables) table->refresh(); // all at once, so the waits overlap
    Families families;
    const auto health = state_->read_health ? state_->read_health() : Health();
    if (state_->read_health) {
        state_->metrics->events_->collect(families);
        collect_health(health, families);
        families.counter(
            {"rowq_conflicts_total",
             "Statements retried after a deadlock or serialization failure."},
            {}, static_cast<double>(health.conflicts));
    }
    for (auto* const table : tables) table->collect(health, families);
    return families.take();
}

std::string MetricsExporter::text() const {
    return prometheus::TextSerializer().Serialize(collect());
}

} // namespace rowq
