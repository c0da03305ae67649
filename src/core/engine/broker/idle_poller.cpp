#include "core/engine/broker/idle_poller.hpp"

#include "core/engine/claim/schema_tracker.hpp"
#include "core/foundation/base/value_conversions.hpp"
#include "core/foundation/platform/threads.hpp"
#include "core/storage/db/pool.hpp"

#include <fmt/format.h>

#include <algorithm>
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

// How often the poller looks after consumers that have jobs.
constexpr auto tick = 250ms;

// Minimum interval between the starts of polls triggered by external writes.
constexpr auto min_change_interval = 50ms;

// A locked table must not delay the polls of the other tables.
constexpr auto table_lock_timeout = 100ms;
constexpr db::RunOptions poll_limits{
    .response = 5s, .lock = table_lock_timeout, .retries_timeouts = false};

// Every third poll also asks whether the server has become read-only.
constexpr unsigned polls_per_probe = 3;

// A poll that is not early needs no round trip: it goes with the table's last poll before it is due.
bool is_early(const consume::PollPacer::Poll& poll) noexcept {
    return poll.wait < notify::TablePoll::interval;
}

// Keeps stale planner statistics from slowing down the tables that have a backlog.
runtime::Time refresh_statistics(
    db::Database& database, const Consumers& consumers, const notify::TablePolls& tables) {
    std::set<std::string_view> seen;
    for (const auto& consumer : consumers) try {
            const auto& queue = consumer->queue();
            if (!tables.at(queue.table.name())->maintains()) continue;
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
    const auto [outage, new_host, writes_again] = database.pool()->take_recovery();
    const auto report = [&](const std::string& text) {
        observer.on({.type = Event::Type::reconnected, .text = text});
    };
    if (new_host) report(fmt::format("moved to host {} of {}", *new_host + 1, database.name()));
    if (writes_again) report(fmt::format("starting new writes to {} again", database.name()));
    if (outage)
        report(fmt::format(
            "connected to {} again, after {:.1f} s of failed attempts", database.name(),
            std::chrono::duration<double>(*outage).count()));
}

} // namespace

IdlePoller::IdlePoller(
    const runtime::Runtime& runtime, db::Database& database, Observer& observer,
    const Consumers& consumers)
    : database_(database),
      observer_(observer),
      consumers_(consumers),
      statistics_(
          runtime, [this](Time) { return refresh_statistics(database_, consumers_, tables_); }),
      polling_(runtime, [this](Time now) { return step(now); }) {}

void IdlePoller::start(notify::TablePolls tables, std::unique_ptr<db::CommitWatcher> changes) {
    tables_ = std::move(tables);
    changes_ = std::move(changes);
    next_tick_ = polling_.next_tick(tick);
    next_table_poll_ = polling_.next_tick(notify::TablePoll::interval);
    if (changes_)
        commit_watcher_ = platform::start_thread(
            "rowq-commits", std::bind_front(&IdlePoller::watch_commits, this));
    polling_.start();
}

void IdlePoller::stop() noexcept {
    commit_watcher_ = {};
    changes_.reset();
    polling_.stop();
    statistics_.stop();
}

void IdlePoller::claim_returned(const std::optional<consume::PollPacer::Poll>& poll) noexcept {
    if (poll && is_early(*poll)) polling_.wake(poll->due);
    if (!is_ticking_.exchange(true)) polling_.wake(polling_.next_tick(tick));
}

void IdlePoller::watch_commits(const std::stop_token& stop) {
    const std::stop_callback end(stop, [this] { stopped_.set(); });
    while (!stop.stop_requested()) {
        if (changes_->poll()) {
            has_external_write_ = true;
            polling_.wake();
        }
        stopped_.wait(-1, runtime::Deadline::after(min_change_interval).time());
        if (changes_->needs_poll())
            stopped_.wait(
                changes_->descriptor(),
                runtime::Deadline::after(tick - min_change_interval).time());
        else
            stopped_.wait(changes_->descriptor());
    }
}

IdlePoller::Time IdlePoller::step(Time now) {
    if (has_external_write_.exchange(false)) poll(Occasion::external_write);
    if (now >= next_tick_) {
        next_tick_ = polling_.next_tick(tick);
        is_ticking_ = false; // first, so that no claim during the loop goes unnoticed
        for (const auto& consumer : consumers_) {
            if (consumer->release_stale()) is_ticking_ = true;
        }
        report_recovery(database_, observer_);
    }
    if (now >= next_table_poll_) {
        next_table_poll_ = polling_.next_tick(notify::TablePoll::interval);
        ++polls_since_probe_;
        poll(Occasion::table_poll);
        if (was_read_only()) {
            for (const auto& consumer : consumers_) consumer->wakeups().wake();
        }
        statistics_.start();
    } else {
        poll(Occasion::early_poll);
    }
    return std::min(next_early_poll(), is_ticking_ ? next_tick_ : next_table_poll_);
}

IdlePoller::Time IdlePoller::next_early_poll() const {
    Time next = runtime::never;
    for (const auto& consumer : consumers_) {
        if (const auto poll = consumer->wakeups().next_poll(); poll && is_early(*poll))
            next = std::min(next, poll->due);
    }
    return next;
}

// Whether the server was read-only since the last probe. An idle broker has to ask, because it may
// never write. If no poll has carried the question, this sends it on an idle connection.
bool IdlePoller::was_read_only() {
    auto* const pool = database_.pool();
    if (pool == nullptr || polls_since_probe_ % polls_per_probe != 0) return false;
    const bool has_asked = std::exchange(polls_since_probe_, 0) == 0;
    if (const auto connection = has_asked ? db::PooledConnection() : pool->try_acquire_idle()) {
        const std::array calls{query::bind(read_only_.value(), {})};
        // Errors are ignored: the next claim or poll reports them.
        const auto answer = connection->try_run({calls, {.limits = {.response = 1s}}});
        if (!answer.error && answer.results.front().rows() > 0) pool->report_read_only();
    }
    const auto& timeline = database_.timeline();
    return timeline.from_real(pool->last_read_only()) >=
           std::exchange(last_read_only_check_, timeline.now());
}

// When one subscription's poll is due, its statement also checks the table's other waiting queues.
std::vector<IdlePoller::Requests> IdlePoller::due_requests(Occasion occasion) const {
    struct Group {
        bool due = false;
        Requests requests;
    };
    const bool database_changed = occasion == Occasion::external_write;
    // By the text of their statement.
    std::map<std::string_view, Group> groups;
    const auto now = database_.timeline().now();
    for (const auto& consumer : consumers_) {
        const auto poll = consumer->wakeups().next_poll();
        if (database_changed && (!poll || poll->needs_claim)) consumer->wakeups().wake();
        if (!poll) continue;
        const bool is_due = is_early(*poll) ? poll->due <= now
                                            : occasion == Occasion::table_poll &&
                                                  poll->due <= now + notify::TablePoll::interval;
        if (poll->needs_claim) {
            if (is_due) consumer->wakeups().poll_by_claim();
            continue;
        }
        // An early poll stays small, because it takes along only those that are nearly due.
        if (occasion == Occasion::early_poll &&
            (!is_early(*poll) || poll->due > now + poll->wait / 2))
            continue;
        const auto& queue = consumer->queue();
        auto& group = groups[queue.plan.inspection.due_queues.text()];
        group.due |= database_changed || is_due;
        group.requests.push_back({consumer.get(), poll->epoch});
    }
    std::vector<Requests> due;
    for (auto& [key, group] : groups) {
        if (group.due) due.push_back(std::move(group.requests));
    }
    return due;
}

void IdlePoller::poll(Occasion occasion) {
    auto due = due_requests(occasion);
    if (occasion == Occasion::table_poll) {
        for (const auto& [name, table] : tables_) poll_together(name, *table, due);
    }
    for (const auto& requests : due) {
        // For a single queue, a claim costs as much as the question, and needs no second round trip.
        if (occasion == Occasion::early_poll && requests.size() == 1)
            requests.front().consumer->wakeups().poll_by_claim();
        else
            poll_alone(requests);
    }
}

// Leaves out the statements that are likely to block or fail.
void IdlePoller::poll_together(
    std::string_view name, notify::TablePoll& table, std::vector<Requests>& due) try {
    const auto joined = std::partition(due.begin(), due.end(), [&](const Requests& requests) {
        const auto& queue = requests.front().consumer->queue();
        return queue.table.name() != name || queue.gate->locked() || failing_tables_.contains(name);
    });
    std::vector<db::Call> calls;
    std::transform(joined, due.end(), std::back_inserter(calls), select_due);
    if (calls.empty() && !table.has_questions()) return;
    const bool probes = read_only_ && polls_since_probe_ >= polls_per_probe;
    if (probes) calls.push_back(query::bind(*read_only_, {}));

    const auto results = table.send(std::move(calls), poll_limits);
    if (!results) return;
    std::size_t next = 0;
    for (auto requests = joined; requests != due.end(); ++requests)
        deliver(*requests, (*results)[next++]);
    due.erase(joined, due.end());
    if (!probes) return;
    polls_since_probe_ = 0;
    if ((*results)[next].rows() > 0) database_.pool()->report_read_only();
} catch (const std::exception&) {
    return; // poll_alone() meets the same error, and reports it
}

void IdlePoller::poll_alone(const Requests& requests) {
    const auto& queue = requests.front().consumer->queue();
    // After a failure it gets the full time, because a large table without an index may need that.
    const auto limits = failing_tables_.contains(queue.table.name())
                            ? db::RunOptions{.lock = table_lock_timeout}
                            : poll_limits;
    try {
        const auto results = claim::retry_on_schema_change(queue, [&] {
            const std::array calls{select_due(requests)};
            return queue.gate->run([&] { return database_.read(calls, limits); });
        });
        deliver(requests, results.front());
        failing_tables_.erase(queue.table.name());
    } catch (...) {
        failing_tables_.insert(queue.table.name());
        const auto& reporter = requests.front().consumer->reporter();
        const Error error = reporter.to_error(std::current_exception(), "poll");
        if (error.cause() != ErrorCause::lock_not_available) reporter.report_error(error);
        for (const auto& request : requests) request.consumer->wakeups().poll_failed(error);
    }
}

db::Call IdlePoller::select_due(const Requests& requests) {
    std::vector<Id> names;
    for (const auto& request : requests) names.emplace_back(request.consumer->config().queue);
    const auto& queue = requests.front().consumer->queue();
    auto inputs = queue.inputs();
    inputs.ids = queue.dialect.list_of(names);
    return query::bind(queue.plan.inspection.due_queues, inputs);
}

void IdlePoller::deliver(const Requests& requests, const db::Result& due_queues) {
    std::vector<bool> due(requests.size());
    for (const Value& index : due_queues.values)
        due.at(static_cast<std::size_t>(as_integer(index).value())) = true;
    for (std::size_t i = 0; i < requests.size(); ++i)
        requests[i].consumer->wakeups().poll_finished(due[i], requests[i].epoch);
}

} // namespace rowq::detail::broker
