// The poller ticks four times a second, however many subscriptions there are.
#include "engine/broker/idle_poller.hpp"

#include "engine/claim/schema_tracker.hpp"
#include "foundation/base/value_conversions.hpp"
#include "storage/db/pool.hpp"

#include <fmt/format.h>

#include <array>
#include <chrono>
#include <exception>
#include <map>
#include <set>
#include <string_view>
#include <utility>

namespace rowq::detail::broker {

namespace {

using namespace std::chrono_literals;

constexpr auto tick = 250ms;

// Minimum interval between polls triggered by external writes.
constexpr auto min_change_interval = 50ms;

// A locked table must not delay the polls of the other tables.
constexpr auto table_lock_timeout = 100ms;

// Keeps stale planner statistics from slowing down the tables that have a backlog.
runtime::Time refresh_statistics(db::Database& database, const Consumers& consumers) {
    std::set<std::string_view> seen;
    for (const auto& consumer : consumers) try {
            const auto& queue = consumer->queue();
            if (!consumer->admission().take_backlog() || !seen.insert(queue.table.name()).second)
                continue;
            if (const auto analyze = queue.dialect.analyze_if_stale(queue.table))
                query::run_in(database, {.lock = table_lock_timeout})(query::bind(*analyze, {}));
        } catch (const std::exception&) {
            continue; // autovacuum does the same, only later
        }
    return runtime::never;
}

void report_recovery(db::Database& database, Observer& observer) {
    if (database.pool() == nullptr) return;
    const auto [outage, new_host] = database.pool()->take_recovery();
    const auto report = [&](const std::string& text) {
        observer.on({.kind = Event::Kind::reconnected, .text = text});
    };
    if (new_host) report(fmt::format("moved to host {} of {}", *new_host + 1, database.name()));
    if (outage)
        report(fmt::format(
            "connected to {} again, after {:.1f} s of failed attempts", database.name(),
            std::chrono::duration<double>(*outage).count()));
}

} // namespace

IdlePoller::IdlePoller(
    const runtime::Runtime& runtime, db::Database& database, Observer& observer,
    const Consumers& consumers, std::unique_ptr<db::CommitWatcher> changes)
    : database_(database),
      observer_(observer),
      consumers_(consumers),
      changes_(std::move(changes)),
      next_tick_(Time::clock::now() + tick),
      statistics_(runtime, [this](Time) { return refresh_statistics(database_, consumers_); }),
      polling_(runtime, [this](Time now) { return step(now); }) {
    polling_.start(changes_ ? Time() : next_tick_);
}

// If commits can be watched, the step itself waits for one or for the next tick.
IdlePoller::Time IdlePoller::step(Time now) {
    bool notified = false;
    if (changes_) {
        const std::stop_callback end(polling_.stop_token(), [this] { stopped_.set(); });
        notified = stopped_.wait(changes_->descriptor(), next_tick_);
        if (polling_.stopping()) return runtime::never;
        if (changes_->poll()) poll_tables(true);
        now = Time::clock::now();
    }
    if (now >= next_tick_) {
        next_tick_ = now + tick;
        for (const auto& consumer : consumers_) consumer->release_stale();
        if (was_read_only(now)) {
            for (const auto& consumer : consumers_) consumer->wake();
        }
        report_recovery(database_, observer_);
        poll_tables(false);
        if (++ticks_ % 4 == 0) statistics_.start();
    }
    if (!changes_) return next_tick_;
    return notified ? now + min_change_interval : now;
}

// Whether the server was read-only since the last probe. An idle broker has to ask, on an idle
// connection, because it never writes.
bool IdlePoller::was_read_only(Time now) {
    auto* const pool = database_.pool();
    if (pool == nullptr || now < last_probe_ + 3s) return false;
    if (const auto connection = pool->try_acquire_idle()) {
        const std::array calls{query::bind(read_only_.value(), {})};
        // Errors are ignored: the next claim or poll reports them.
        const auto answer = connection->try_run({calls, {.limits = {.response = 1s}}});
        if (!answer.error && answer.results.front().rows() > 0) pool->report_read_only();
    }
    return pool->last_read_only() >= std::exchange(last_probe_, now);
}

// Checks for due jobs. When one subscription's poll is due, the same query also checks the queues
// of the table's other waiting subscriptions.
void IdlePoller::poll_tables(bool database_changed) {
    struct TablePoll {
        bool due = false;
        std::vector<Request> requests;
    };
    // By the text of their statement and, if that checks only one queue, by its name.
    std::map<std::pair<std::string_view, std::string_view>, TablePoll> polls;
    const auto now = EventFd::Time::clock::now();
    for (const auto& consumer : consumers_) {
        const auto request = consumer->poll_request();
        if (!request) {
            if (database_changed) consumer->wake();
            continue;
        }
        // `request->due` is up to a quarter of the poll interval before the deadline. If that
        // margin is shorter than a tick, poll one tick early so that the deadline is not missed.
        const bool can_wait = consumer->config().options->poll_interval >= 4 * tick;
        const auto& queue = consumer->queue();
        const auto name = queue.table.sharded() ? std::string_view(queue.name) : "";
        auto& poll = polls[{queue.plan.inspection.due_queues.text(), name}];
        poll.due |= database_changed || request->due <= (can_wait ? now : now + tick);
        poll.requests.push_back({consumer.get(), request->epoch});
    }
    for (const auto& [key, poll] : polls) {
        if (poll.due) poll_table(poll.requests);
    }
}

void IdlePoller::poll_table(const std::vector<Request>& requests) {
    std::vector<Id> names;
    for (const auto& request : requests) names.emplace_back(request.consumer->config().queue);
    const auto& queue = requests.front().consumer->queue();
    std::vector<bool> due(requests.size());
    try {
        auto inputs = queue.inputs();
        inputs.ids = queue.dialect.list_of(names);
        const auto results = claim::retry_on_schema_change(queue, [&] {
            const std::array calls{query::bind(queue.plan.inspection.due_queues, inputs)};
            return queue.gate->run(
                [&] { return database_.read(calls, {.lock = table_lock_timeout}); });
        });
        for (const Value& index : results.front().values)
            due.at(static_cast<std::size_t>(as_integer(index).value())) = true;
    } catch (...) {
        const auto& reporter = requests.front().consumer->reporter();
        const Error error = reporter.to_error(std::current_exception(), "poll");
        if (error.cause() != ErrorCause::lock_not_available) reporter.report_error(error);
        for (const auto& request : requests) request.consumer->poll_failed(error);
        return;
    }
    for (std::size_t i = 0; i < requests.size(); ++i)
        requests[i].consumer->poll_finished(due[i], requests[i].epoch);
}

} // namespace rowq::detail::broker
