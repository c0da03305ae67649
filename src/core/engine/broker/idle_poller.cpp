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
using Answer = consume::Wakeups::Answer;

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
bool is_early(const consume::QueuePacer::Poll& poll) noexcept {
    return poll.wait < notify::TablePoll::interval;
}

// Keeps stale planner statistics from slowing down the tables that have a backlog.
runtime::Time refresh_statistics(
    db::Database& database, const Consumers& consumers, const notify::TablePolls& tables) {
    std::set<std::string_view> seen;
    for (const auto& consumer : consumers) try {
            const auto& queue = consumer->queue();
            if (!tables.at(queue.table.name())->maintains()) continue;
            if (!consumer->take_backlog() || !seen.insert(queue.table.name()).second) continue;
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
        observer.on({.type = BrokerEvent::Type::reconnected, .text = text});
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
    : runtime_(runtime),
      database_(database),
      observer_(observer),
      consumers_(consumers),
      statistics_(
          runtime, [this](Time) { return refresh_statistics(database_, consumers_, tables_); }),
      polling_(runtime, [this](Time now) { return step(now); }) {}

void IdlePoller::start(notify::TablePolls tables, std::unique_ptr<db::CommitWatcher> changes) {
    tables_ = std::move(tables);
    for (const auto& consumer : consumers_)
        subscribers_[consumer->config().table.name()].push_back(consumer.get());
    for (const auto& [name, table] : tables_)
        priority_watches_.emplace_back(runtime_, table, subscribers_[name]).service().start();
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
    for (auto& watch : priority_watches_) watch.service().stop();
}

void IdlePoller::claim_returned(const std::optional<consume::QueuePacer::Poll>& poll) noexcept {
    if (poll && is_early(*poll)) polling_.wake(due_time(*poll));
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
    if (now >= next_tick_) look_after_consumers();
    if (now >= next_table_poll_) {
        next_table_poll_ = polling_.next_tick(notify::TablePoll::interval);
        ++polls_since_probe_;
        measure_rate(now);
        poll(Occasion::table_poll);
        if (was_read_only()) {
            for (const auto& consumer : consumers_) consumer->wakeups().wake();
        }
        statistics_.start();
    }
    if (next_early_poll() <= now) {
        poll(Occasion::early_poll);
        jitter_ =
            0.8 + 0.4 * database_.timeline().jitter(); // so that processes do not poll in step
    }
    return std::min(next_early_poll(), is_ticking_ ? next_tick_ : next_table_poll_);
}

void IdlePoller::look_after_consumers() {
    next_tick_ = polling_.next_tick(tick);
    is_ticking_ = false; // first, so that no claim during the loop goes unnoticed
    for (const auto& consumer : consumers_) {
        if (consumer->release_stale()) is_ticking_ = true;
    }
    report_recovery(database_, observer_);
}

void IdlePoller::measure_rate(Time now) {
    std::size_t deliveries = 0;
    for (const auto& consumer : consumers_) deliveries += consumer->finished_deliveries();
    const std::chrono::duration<double> time = now - std::exchange(measured_at_, now);
    const auto jobs = static_cast<double>(deliveries - std::exchange(deliveries_, deliveries));
    for (const auto& consumer : consumers_)
        consumer->wakeups().set_process_rate(jobs / std::max(time.count(), 1.0));
}

IdlePoller::Time IdlePoller::due_time(const consume::QueuePacer::Poll& poll) const noexcept {
    return poll.after + std::chrono::duration_cast<Time::duration>(poll.wait * jitter_.load());
}

IdlePoller::Time IdlePoller::next_early_poll() const {
    Time next = runtime::never;
    for (const auto& consumer : consumers_) {
        if (const auto poll = consumer->wakeups().next_poll(); poll && is_early(*poll))
            next = std::min(next, due_time(*poll));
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

void IdlePoller::Plan::add(consume::Consumer& consumer, const consume::Wakeups::Poll& poll) {
    auto& requests = poll.question == nullptr ? claims : questions[poll.question->text()];
    requests.push_back({&consumer, poll.epoch, poll.question});
}

// A queue whose poll is not yet due goes along if it needs no further statement.
IdlePoller::Plan IdlePoller::plan_table_poll(const Subscribers& subscribers) const {
    const auto next_poll = database_.timeline().now() + notify::TablePoll::interval;
    Plan plan;
    std::vector<std::pair<consume::Consumer*, consume::Wakeups::Poll>> later;
    for (auto* consumer : subscribers) {
        const auto poll = consumer->wakeups().next_poll();
        if (!poll || is_early(*poll)) continue;
        if (poll->after + poll->wait <= next_poll)
            plan.add(*consumer, *poll);
        else if (poll->question != nullptr)
            later.emplace_back(consumer, *poll);
    }
    for (const auto& [consumer, poll] : later) {
        if (plan.questions.contains(poll.question->text())) plan.add(*consumer, poll);
    }
    return plan;
}

// A queue goes along if half of its wait is over, which keeps the queues of a table in step.
IdlePoller::Plan IdlePoller::plan_early_poll(const Subscribers& subscribers) const {
    const auto now = database_.timeline().now();
    Plan plan;
    bool is_due = false;
    for (auto* consumer : subscribers) {
        const auto poll = consumer->wakeups().next_poll();
        if (!poll || !is_early(*poll) || now < poll->after + poll->wait / 2) continue;
        plan.add(*consumer, *poll);
        is_due |= due_time(*poll) <= now;
    }
    if (!is_due) return {};

    // For a single queue, a claim costs about as much as the question, and needs no second round trip.
    if (plan.questions.size() == 1 && plan.questions.begin()->second.size() == 1) {
        plan.claims.push_back(plan.questions.begin()->second.front());
        plan.questions.clear();
    }
    return plan;
}

// A claim that is under way may have read too early, so its subscription is woken.
IdlePoller::Plan IdlePoller::plan_after_write(const Subscribers& subscribers) {
    Plan plan;
    for (auto* consumer : subscribers) {
        if (const auto poll = consumer->wakeups().next_poll(); poll && poll->question != nullptr)
            plan.add(*consumer, *poll);
        else
            consumer->wakeups().wake();
    }
    return plan;
}

// The claims do not wait for the questions.
void IdlePoller::poll(Occasion occasion) {
    for (const auto& [name, table] : tables_) {
        const auto& subscribers = subscribers_[name];
        const Plan planned = occasion == Occasion::table_poll   ? plan_table_poll(subscribers)
                             : occasion == Occasion::early_poll ? plan_early_poll(subscribers)
                                                                : plan_after_write(subscribers);
        Answers answers;
        for (const auto& request : planned.claims)
            answers.push_back({&request.consumer->wakeups(), Answer::Kind::claim, request.epoch});
        consume::Wakeups::answer(std::exchange(answers, {}));

        if (!poll_together(name, planned, occasion, answers)) {
            for (const auto& question : planned.questions) poll_alone(question.second, answers);
        }
        consume::Wakeups::answer(answers);
    }
}

// Leaves out the questions for due jobs if they are likely to block or fail.
bool IdlePoller::poll_together(
    std::string_view name, const Plan& plan, Occasion occasion, Answers& answers) try {
    const bool asks = !plan.questions.empty() && !failing_tables_.contains(name) &&
                      !plan.questions.begin()->second.front().consumer->queue().gate->locked();
    std::vector<db::Call> calls;
    for (const auto& question : plan.questions) {
        if (asks) calls.push_back(select_due(question.second));
    }

    std::optional<db::Results> results;
    if (occasion == Occasion::table_poll)
        results = send_table_poll(*tables_.find(name)->second, std::move(calls));
    else if (calls.size() > 1)
        results = database_.read(calls, poll_limits);
    if (!asks || !results) return false;

    auto result = results->begin();
    for (const auto& question : plan.questions) deliver(question.second, *result++, answers);
    return true;
} catch (const std::exception&) {
    return false; // poll_alone() meets the same error, and reports it
}

// Adds the questions of the services, and now and then whether the server has become read-only.
std::optional<db::Results> IdlePoller::send_table_poll(
    notify::TablePoll& table, std::vector<db::Call> calls) {
    if (calls.empty() && !table.has_questions()) return std::nullopt;
    const std::size_t probe = calls.size();
    const bool probes = read_only_ && polls_since_probe_ >= polls_per_probe;
    if (probes) calls.push_back(query::bind(*read_only_, {}));
    auto results = table.send(std::move(calls), poll_limits);
    if (!results || !probes) return results;
    polls_since_probe_ = 0;
    if ((*results)[probe].rows() > 0) database_.pool()->report_read_only();
    return results;
}

void IdlePoller::poll_alone(const Requests& requests, Answers& answers) {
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
        deliver(requests, results.front(), answers);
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
    inputs.limit = std::ssize(names);
    return query::bind(*requests.front().question, inputs);
}

void IdlePoller::deliver(const Requests& requests, const db::Result& due_queues, Answers& answers) {
    std::vector<bool> due(requests.size());
    for (const Value& index : due_queues.values)
        due.at(static_cast<std::size_t>(as_integer(index).value())) = true;
    for (std::size_t i = 0; i < requests.size(); ++i)
        answers.push_back(
            {&requests[i].consumer->wakeups(),
             due[i] ? Answer::Kind::found_jobs : Answer::Kind::found_nothing, requests[i].epoch});
}

} // namespace rowq::detail::broker
