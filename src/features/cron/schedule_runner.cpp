#include "features/cron/schedule_runner.hpp"

#include "core/foundation/base/backoff.hpp"
#include "core/foundation/base/worker_name.hpp"
#include "features/control/shared_state.hpp"

#include <rowq/internal/text.hpp>

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <random>
#include <utility>

namespace rowq::detail::cron {

// Forgets the schedules that have changed or are no longer listed.
RunPlanner::Plan RunPlanner::plan(std::vector<UpcomingRun> upcoming, Time now) {
    Plan result;
    std::map<std::string, Waiting> still_waiting;
    for (auto& run : upcoming) {
        auto wait = run.due_in;
        const auto found = waiting_.find(run.name);
        if (found != waiting_.end() && found->second.revision == run.revision) {
            wait = std::max(
                wait, std::chrono::ceil<std::chrono::microseconds>(found->second.until - now));
            still_waiting.insert(*found);
        }
        if (wait.count() <= 0)
            result.due.push_back(std::move(run));
        else
            result.next_in = std::min(wait, result.next_in.value_or(wait));
    }
    waiting_ = std::move(still_waiting);
    return result;
}

void RunPlanner::postpone(const UpcomingRun& run, Time now) {
    entry_for(run).until = now + std::chrono::milliseconds(500);
}

void RunPlanner::back_off(const UpcomingRun& run, Time now) {
    constexpr Backoff backoff{std::chrono::seconds(2), std::chrono::seconds(30)};
    auto& entry = entry_for(run);
    entry.until = now + backoff.delay(++entry.failures);
}

bool RunPlanner::wait_for_others(const UpcomingRun& run, Time now) {
    auto& entry = entry_for(run);
    const bool is_first = !std::exchange(entry.has_waited_for_others, true);
    entry.until = now + (is_first ? std::chrono::seconds(5) : std::chrono::days(1));
    return is_first;
}

RunPlanner::Waiting& RunPlanner::entry_for(const UpcomingRun& run) {
    auto& entry = waiting_[run.name];
    if (entry.revision != run.revision) entry = {.revision = run.revision};
    return entry;
}

namespace {

// The time between polls while the table has no active schedule.
constexpr std::chrono::seconds unused_poll_interval{3};
constexpr std::size_t runs_per_query = 100;
constexpr std::chrono::minutes review_interval{1};
// A schedule whose job hits a lock or a lost Citus node this many times in a row counts as failing.
constexpr int max_blocked_tries = 10;

// A blocked statement must give up soon, because one service runs all schedules of the table.
db::RunOptions runner_limits(const db::Database& database) {
    auto limits = database.lock_limits(std::chrono::milliseconds(500));
    limits.response = std::min<std::chrono::milliseconds>(limits.response, std::chrono::seconds(5));
    return limits;
}

bool is_outage(const Error& error) {
    return error.code() == ErrorCode::connect || error.code() == ErrorCode::closed ||
           error.cause() == ErrorCause::read_only;
}

// Whether an error says nothing about the schedule. Claims report outages and table locks.
bool will_pass(const Error& error) {
    return is_outage(error) || error.retryable() || error.connection_lost() ||
           error.cause() == ErrorCause::lock_not_available;
}

} // namespace

ScheduleRunner::ScheduleRunner(
    const runtime::Runtime& runtime, db::Database& database, const Clock& clock,
    std::string_view table, const std::shared_ptr<notify::TablePoll>& poll, Declarations declared,
    Callbacks callbacks)
    : clock_(clock),
      declared_(std::move(declared)),
      callbacks_(std::move(callbacks)),
      store_(database, table, runner_limits(database)),
      upcoming_(poll),
      service_(runtime, [this](Time now) { return step(now); }) {}

// Each process takes the due schedules in its own order, so that they share the work.
ScheduleRunner::Time ScheduleRunner::step(Time now) try {
    const Time next_poll = now + control::sync_interval;
    if (!callbacks_.may_have_schedules()) return service_.next_tick(control::sync_interval);
    auto plan = look_ahead(std::exchange(expects_runs_, false) ? runs_per_query : 1);
    if (needs_review()) std::ranges::move(review(), std::back_inserter(plan.due));
    if (plan.due.size() > 1)
        std::ranges::shuffle(
            plan.due, std::minstd_rand(static_cast<std::uint32_t>(runtime::random_number())));
    for (const auto& due : plan.due) {
        if (service_.stopping() || !attempt(due)) return next_poll;
    }
    if (!plan.due.empty()) plan.next_in.emplace(0);
    constexpr std::chrono::microseconds horizon = std::chrono::years(1); // avoids an overflow
    next_run_ =
        plan.next_in ? upcoming_.answered_at() + std::min(*plan.next_in, horizon) : runtime::never;
    expects_runs_ =
        plan.next_in && *plan.next_in <= control::sync_interval + notify::TablePoll::max_delay;
    return expects_runs_ ? next_run() : upcoming_.repeat(&service_, poll_period_);
} catch (const std::exception& error) {
    warn_once(fmt::format("cannot run the schedules: {}", error.what()));
    return now + control::sync_interval;
}

RunPlanner::Plan ScheduleRunner::look_ahead(std::size_t wanted) try {
    poll_period_ = control::sync_interval;
    if (!is_located_) is_located_ = store_.locate() != control::TableAccess::missing;
    std::vector<UpcomingRun> upcoming;
    if (is_located_) upcoming = store_.upcoming(planner_.rows_needed(wanted), &upcoming_);
    if (upcoming.empty()) {
        poll_period_ = unused_poll_interval;
        clock_offset_.reset();
    } else {
        watch_clock(upcoming.front().now);
    }
    return planner_.plan(std::move(upcoming), upcoming_.answered_at());
} catch (const Error& error) {
    clock_offset_.reset();
    const auto cause = error.cause();
    const bool was_blocked =
        cause == ErrorCause::timeout || cause == ErrorCause::lock_not_available;
    if (!was_blocked && will_pass(error)) return {};
    poll_period_ = unused_poll_interval;
    if (was_blocked) return {};
    is_located_ = false;
    if (cause == ErrorCause::permission_denied)
        warn_once("this process runs no schedules, for lack of privileges: " + store_.grants());
    else if (!control::is_unavailable(error)) // otherwise the table was dropped
        warn_once(fmt::format("cannot read the schedules: {}", error.what()));
    return {};
}

void ScheduleRunner::watch_clock(Timestamp database_now) {
    constexpr std::chrono::milliseconds tolerance{100};
    const auto offset_from = [&](Time time) {
        return std::chrono::floor<std::chrono::microseconds>(database_now.time_since_epoch()) -
               std::chrono::floor<std::chrono::microseconds>(time.time_since_epoch());
    };
    if (!clock_offset_ || offset_from(upcoming_.asked_at()) < *clock_offset_ - tolerance)
        next_review_ = {};
    clock_offset_ = offset_from(upcoming_.answered_at());
}

bool ScheduleRunner::needs_review() const {
    return clock_offset_ && service_.timeline().now() >= next_review_;
}

std::vector<UpcomingRun> ScheduleRunner::review() try {
    next_review_ = service_.timeline().now() + review_interval;
    return store_.ahead_of_clock();
} catch (const Error&) { // look_ahead() reports a lasting failure
    next_review_ = service_.timeline().now() + unused_poll_interval;
    return {};
}

const ScheduledJobs& ScheduleRunner::jobs_of(const Schedule& schedule) {
    const TableSpec& table = callbacks_.description(schedule);
    return jobs_.try_emplace(&table, store_.database(), table, callbacks_.effects, store_.limits())
        .first->second;
}

// If the reply to the commit is lost, the next reading of the row shows what happened.
bool ScheduleRunner::attempt(const UpcomingRun& due) try {
    const auto advanced = run_if_due(
        store_, std::bind_front(&ScheduleRunner::jobs_of, this), due.name, clock_, declared_);
    blocked_tries_.erase(due.name);
    if (advanced.jobs > 0) callbacks_.enqueued(advanced.queue, advanced.jobs);
    if (!advanced.by_this_call) planner_.postpone(due, service_.timeline().now());
    if (advanced.is_foreign && !planner_.wait_for_others(due, service_.timeline().now()))
        retire(due);
    return true;
} catch (const Error& error) {
    const bool stays_blocked =
        (error.cause() == ErrorCause::lock_not_available || error.connection_lost()) &&
        ++blocked_tries_[due.name] >= max_blocked_tries;
    if (will_pass(error) && error.cause() != ErrorCause::timeout && !stays_blocked)
        planner_.postpone(due, service_.timeline().now());
    else
        record_failure(due, error);
    return !is_outage(error);
}

// Retiring only informs operators: the run stays due for a process that declares the schedule.
void ScheduleRunner::retire(const UpcomingRun& due) {
    if (!declared_.contains(due.name) && store_.retire(due))
        warn_once(fmt::format(
            "schedule \"{}\" is retired, because no running process declares it",
            printable(due.name)));
}

void ScheduleRunner::record_failure(const UpcomingRun& due, const Error& error) {
    if (service_.stopping()) return; // shutdown may have aborted the statement
    jobs_.clear();
    warn_once(about_schedule(error, due.name).what());
    static_cast<void>(db::capture_error([&] { // the warning is enough if this fails too
        store_.record_error(due, fmt::format("{} (in process {})", error.what(), worker_name()));
        return db::Results{};
    }));
    planner_.back_off(due, service_.timeline().now());
}

void ScheduleRunner::warn_once(const std::string& text) {
    constexpr std::size_t max_remembered = 10'000;
    if (warned_.size() >= max_remembered) warned_.clear();
    if (warned_.insert(text).second) callbacks_.warn(text);
}

} // namespace rowq::detail::cron
