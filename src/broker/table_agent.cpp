#include "broker/table_agent.hpp"

#include "base/uuid.hpp"
#include "base/value_conversions.hpp"
#include "base/version.hpp"
#include "base/worker_name.hpp"
#include "control/heartbeat.hpp"
#include "control/job_canceller.hpp"

#include <rowq/broker.hpp>

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace rowq::detail::broker {

namespace {

// How often to look for control tables that do not exist yet.
constexpr std::chrono::seconds search_interval{3};
constexpr std::chrono::minutes pruning_interval{1};

// Bounds the time for completing requests, so that the next directives are read on time.
constexpr std::chrono::milliseconds max_completion_time{250};

// The statements must give up soon, because one thread runs them all.
constexpr std::chrono::milliseconds agent_lock_timeout{500};
constexpr std::chrono::milliseconds agent_response_timeout{5'000};

db::Limits agent_limits(const db::Database& database) {
    auto limits = database.lock_limits(agent_lock_timeout);
    limits.response = std::min(limits.response, agent_response_timeout);
    return limits;
}

// Heartbeats store only differences between times, so any clock will do.
Timestamp as_wall_time(TableAgent::Time time) {
    return Timestamp(std::chrono::floor<Timestamp::duration>(time.time_since_epoch()));
}

WorkerSubscription describe_subscription(const consume::Consumer& consumer) {
    constexpr std::size_t max_running = 1'000, max_undecodable = 100;
    const auto& table = consumer.queue().table;
    const auto status = consumer.status();
    WorkerSubscription described{
        .queue = consumer.config().queue,
        .all_queues = consumer.config().table.all_groups(),
        .workers = status.health.workers,
        .busy = status.health.busy,
        .paused = status.health.paused,
        .fifo_order = std::string(table.fifo() ? to_string(table.fifo_order()) : ""),
        .ordered_by_key = table.ordered_by_key(),
        .dead_letter = consumer.queue().dead_letter,
        .filter = consumer.config().options->custom.where,
        .error = status.health.error,
        .undecodable = status.skipped,
        .unordered_keys = table.keyed() && !table.serializes_keys(),
        .fair = table.fair(),
        .worker_pool = status.health.worker_pool};
    for (const auto& started : status.started) {
        const auto& job = consume::as_job(started);
        if (!job.ran() || job.lost()) continue;
        const auto& queue = described.all_queues ? job.content.queue : described.queue;
        described.running.push_back({job.id(), queue, as_wall_time(job.started_at()), job.stuck()});
    }
    std::ranges::sort(described.running, {}, &RunningJob::started_at);
    if (described.running.size() > max_running) described.running.resize(max_running);
    if (described.undecodable.size() > max_undecodable)
        described.undecodable.resize(max_undecodable);
    return described;
}

} // namespace

TableAgent::TableAgent(std::vector<consume::Consumer*> consumers)
    : consumers_(std::move(consumers)),
      shared_(queue_.database, queue_.table.name(), agent_limits(queue_.database)),
      unique_keys_(
          queue_.database, consumers_.front()->config().table, queue_.clock,
          agent_limits(queue_.database),
          [this](const std::string& queue) { wake_process(queue_.table.name(), queue); }),
      limits_(
          consumers_, agent_limits(queue_.database),
          [this](const auto& queue, const auto& name) { return is_same_queue(queue, name); }),
      identity_{
          .id = format_uuid(as_chars(generate_uuid())),
          .name = worker_name(),
          .version = std::string(version()),
          .started_at = as_wall_time(Time::clock::now())} {}

void TableAgent::read_directives(Time now) try {
    if (!available_ && now >= next_search_) locate(now);
    if (available_) apply(limits_.read_with_directives(shared_, now));
} catch (const Error& error) {
    if (!control::is_unavailable(error)) throw;
    available_ = false;
    if (error.cause() == ErrorCause::permission_denied)
        return warn_once(
            "read", fmt::format(
                        "the database user may not read rowq's control tables, so this process "
                        "ignores pause and cancel: {}",
                        shared_.grants()));
    apply({}); // the control tables were dropped
}

void TableAgent::locate(Time now) {
    const auto access = shared_.locate();
    next_search_ = now + search_interval;
    available_ = access != control::TableAccess::missing; // reading reports a missing privilege
}

void TableAgent::apply(control::Directives directives) {
    consume::JobSupervisor::Names cancelled, paused;
    for (const auto& request : directives.requests) cancelled.insert(request.job);
    for (const auto& pause : directives.pauses) paused.insert(pause.queue.value_or(""));
    for (auto* consumer : consumers_) {
        const auto& config = consumer->config();
        consumer->set_paused(is_paused(config.queue, paused));
        consumer->supervisor().hold_back(
            cancelled, config.table.all_groups() ? paused : consume::JobSupervisor::Names());
    }
    requests_ = std::move(directives.requests);
}

bool TableAgent::is_paused(const std::string& queue, const consume::JobSupervisor::Names& paused) {
    if (paused.contains("") || paused.contains(queue)) return true;
    return std::ranges::any_of(
        paused, [&](const auto& name) { return is_same_queue(queue, name); });
}

// A directive must match a queue's name as claims do, which on MySQL often ignores case.
bool TableAgent::is_same_queue(const std::string& queue, const std::string& name) {
    if (name == queue) return true;
    if (Collation().folded(name) != Collation().folded(queue)) return false;
    if (!collation_) collation_ = read_collation();
    return collation_->folded(name) == collation_->folded(queue);
}

TableAgent::Collation TableAgent::read_collation() const {
    const auto probe = queue_.dialect.queue_collation(consumers_.front()->config().table);
    if (!probe) return {false, false};
    const auto row =
        query::run_in(queue_.database, agent_limits(queue_.database))(query::bind(*probe, {}));
    return {as_bool(row.at(0, 0)) == true, as_bool(row.at(0, 1)) == true};
}

std::string TableAgent::Collation::folded(std::string_view name) const {
    if (ignores_trailing_spaces) name = name.substr(0, name.find_last_not_of(' ') + 1);
    return ignores_case ? sql::lower(name) : std::string(name);
}

void TableAgent::write_state(Time now, bool stopping) {
    if (!available_) return;
    attempt("write a heartbeat", [&] { send_heartbeat(now, stopping); });
    if (!requests_.empty()) attempt("cancel a job", [&] { complete_requests(); });
    attempt("update rowq_unique_keys", [&] { unique_keys_.sweep(now); });
    if (now < next_pruning_) return;
    next_pruning_ = now + pruning_interval;
    attempt("delete old heartbeats", [&] { shared_.prune(); });
    attempt("delete the old usage of limits", [&] { limits_.prune(); });
}

// Takes the requests in turn, so that those that keep failing do not starve the others.
void TableAgent::complete_requests() {
    const auto deadline = Time::clock::now() + max_completion_time;
    Table table = consumers_.front()->config().table;
    const auto catalog =
        control::Schema(queue_.database, table.name(), agent_lock_timeout).job_table_catalog();
    if (table.has(Role::payload) && catalog.find(table.column(Role::payload)) == nullptr)
        table.use_custom_fetch();
    table.set_lease(queue_.lease);
    table.set_condition("");
    const sql::JobView view{{queue_.dialect, table, catalog}, ""};
    for (std::size_t left = requests_.size(); left > 0; --left) {
        const auto& request = requests_[next_request_++ % requests_.size()];
        if (!sql::supports_effect(table, request.effect)) continue; // it is still held back
        control::JobCanceller canceller(
            queue_.database, view, request.effect, agent_limits(queue_.database));
        const auto tried = canceller.attempt(request.job, request.fingerprint, queue_.clock.now());
        if (tried.result != CancelResult::requested) shared_.remove_request(request.id);
        if (Time::clock::now() >= deadline) return;
    }
}

void TableAgent::send_heartbeat(Time now, bool stopping) {
    WorkerInfo worker = identity_;
    worker.stopping = stopping;
    for (const auto* consumer : consumers_)
        worker.subscriptions.push_back(describe_subscription(*consumer));
    worker.heartbeat_at = worker.started_at; // a fixed time, to compare statuses
    auto status = control::encode_status(worker);
    const bool runs_jobs = std::ranges::any_of(
        worker.subscriptions, [](const auto& one) { return !one.running.empty(); });
    const bool is_due = now >= next_heartbeat_;
    if (!is_due && !runs_jobs && status == last_status_) return;

    worker.heartbeat_at = as_wall_time(Time::clock::now());
    if (is_due) collect_counters();
    try {
        shared_.report(worker, unreported_);
    } catch (const Error& error) {
        if (error.outcome_unknown()) unreported_.clear(); // rather than count them twice
        throw;
    }
    unreported_.clear();
    last_status_ = std::move(status);
    if (is_due) next_heartbeat_ = now + control::heartbeat_interval;
}

void TableAgent::collect_counters() {
    for (auto* consumer : consumers_) {
        const auto counted = consumer->counters().take();
        if (counted != control::Counters{}) unreported_[consumer->config().queue] += counted;
    }
}

void TableAgent::sign_off() {
    if (!available_) return;
    if (!requests_.empty()) attempt("cancel a job", [&] { complete_requests(); });
    collect_counters();
    attempt("write a heartbeat", [&] { shared_.sign_off(identity_.id, unreported_); });
}

// Claims report outages and table locks, so this stays silent about them.
void TableAgent::attempt(std::string_view action, const std::function<void()>& work) try {
    work();
} catch (const Error& error) {
    const auto cause = error.cause();
    if (error.retryable() || error.connection_lost() || error.code() == ErrorCode::connect ||
        error.code() == ErrorCode::closed || cause == ErrorCause::read_only ||
        cause == ErrorCause::timeout || cause == ErrorCause::lock_not_available)
        return;
    const auto hint = cause == ErrorCause::permission_denied ? "; " + shared_.grants() : "";
    warn_once(action, fmt::format("cannot {}: {}{}", action, error.what(), hint));
}

void TableAgent::warn_once(std::string_view action, const std::string& text) {
    if (warned_.insert(action).second) consumers_.front()->reporter().warn(text);
}

} // namespace rowq::detail::broker
