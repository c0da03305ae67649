// Assembles a scrape from the event counters, the broker's health and the backlog of tables.
#include "metrics/backlog_reader.hpp"
#include "metrics/backlog_series.hpp"
#include "metrics/event_metrics.hpp"
#include "metrics/families.hpp"
#include "metrics/limit_series.hpp"

#include <rowq/broker.hpp>
#include <rowq/metrics.hpp>

#include <prometheus/text_serializer.h>

#include <map>
#include <mutex>
#include <utility>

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
    if (stats.active + stats.paused + stats.failing == 0) return;
    const auto count = [&](std::string_view state, std::int64_t schedules) {
        families.gauge(
            {"rowq_schedules", "Schedules of the table, by state."},
            detail::metrics::with_label(labels, "state", state), schedules);
    };
    count("active", stats.active);
    count("paused", stats.paused);
    count("failing", stats.failing);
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
          reader_(Admin(reader, table, {.dead_letter = options.dead_letter}), options.refresh),
          series_(name_, options.max_queues) {}

    void refresh() { reader_.refresh(); }

    void collect(const Health& health, Families& families) {
        const auto reading = reader_.latest();
        const Labels labels{{"table", label_value(name_)}};
        families.gauge(
            {"rowq_backlog_up", "1 if the latest reading of the table succeeded."}, labels,
            reading && reading->stats);
        if (!reading || !reading->stats) return;
        const std::chrono::duration<double> age = std::chrono::steady_clock::now() - reading->ended;
        families.gauge(
            {"rowq_backlog_age_seconds", "Time since the rowq_queue_* values were read."}, labels,
            age.count());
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
    State(std::shared_ptr<const Metrics> observer, const Broker& observed)
        : metrics(std::move(observer)), broker(observed) {}

    [[nodiscard]] std::vector<WatchedTable*> watched() {
        const std::lock_guard lock(mutex);
        std::vector<WatchedTable*> all;
        for (auto& [name, table] : tables) all.push_back(&table);
        return all;
    }

    std::shared_ptr<const Metrics> metrics;
    const Broker& broker;
    std::mutex mutex;
    std::map<std::string, WatchedTable> tables; // guarded by mutex; nothing is ever removed
};

MetricsExporter::MetricsExporter(std::shared_ptr<const Metrics> metrics, const Broker& broker)
    : state_(std::make_unique<State>(std::move(metrics), broker)) {
    if (!state_->metrics)
        throw Error(
            ErrorCode::invalid_config,
            "the exporter's metrics are null: pass the broker's observer");
}

MetricsExporter::~MetricsExporter() = default;

void MetricsExporter::watch(Broker& reader, const AnyTable& table, const BacklogOptions& options) {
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
    state_->metrics->events_->collect(families);
    const auto health = state_->broker.health();
    collect_health(health, families);
    families.counter(
        {"rowq_conflicts_total", "Statements retried after a deadlock or serialization failure."},
        {}, static_cast<double>(state_->broker.conflicts()));
    for (auto* const table : tables) table->collect(health, families);
    return families.take();
}

std::string MetricsExporter::text() const {
    return prometheus::TextSerializer().Serialize(collect());
}

} // namespace rowq
