#include "core/engine/consume/deliver/reporter.hpp"

#include "core/engine/consume/deliver/job_policy.hpp"

#include <fmt/format.h>

namespace rowq::detail::consume {

Counters& Counters::operator+=(const Counters& other) noexcept {
    started += other.started;
    succeeded += other.succeeded;
    retried += other.retried;
    dead += other.dead;
    dropped += other.dropped;
    waits += other.waits;
    total_wait_ms += other.total_wait_ms;
    max_wait_ms = std::max(max_wait_ms, other.max_wait_ms);
    return *this;
}

void Reporter::report(BrokerEvent event, const Job* job) const {
    event.table = queue_.table.name();
    event.subscription = queue_.subscription();
    if (job != nullptr) {
        event.job_id = &job->id();
        event.job_kind = job->content.kind;
        event.attempt = job->attempt();
        if (event.type == BrokerEvent::Type::settled && event.outcome)
            note_outcome(*event.outcome, *job);
    }
    if (job != nullptr && job->ran()) {
        event.wait_time = job->wait_time();
        if (event.type != BrokerEvent::Type::started) event.run_time = job->run_time();
    }
    if (event.type == BrokerEvent::Type::started || event.type == BrokerEvent::Type::settled)
        count(event);
    observer_.on(event);
    if (event.type == BrokerEvent::Type::started && job != nullptr && job->is_suspect())
        warn(
            fmt::format(
                "job {} may have crashed a process, so this one starts such jobs one at a time",
                rowq::to_string(job->id())),
            job);
}

void Reporter::count(const BrokerEvent& event) const {
    const std::lock_guard lock(mutex_);
    if (event.outcome == ack()) ++counters_.succeeded;
    if (event.outcome == drop()) ++counters_.dropped;
    if (event.outcome && is_retry(*event.outcome)) ++counters_.retried;
    if (event.outcome == dead_letter()) ++counters_.dead;
    if (event.type != BrokerEvent::Type::started) return;
    ++counters_.started;
    if (!event.wait_time) return;
    const std::int64_t wait =
        std::chrono::round<std::chrono::milliseconds>(*event.wait_time).count();
    ++counters_.waits;
    counters_.total_wait_ms += wait;
    counters_.max_wait_ms = std::max(counters_.max_wait_ms, wait);
}

Counters Reporter::take_counters() const {
    const std::lock_guard lock(mutex_);
    return std::exchange(counters_, {});
}

// The longest run is halved each day, so that one outlier does not hide hung handlers for ever.
void Reporter::note_outcome(Outcome outcome, const Job& job) const {
    using std::chrono::days, std::chrono::floor;
    const std::lock_guard lock(mutex_);
    if (is_retry(outcome) || outcome == dead_letter() || job.decision().failure) {
        ++outcomes_.failures;
        outcomes_.failed_job = job.id();
        outcomes_.failed_at = as_wall_time(queue_.timeline.now());
    } else if (job.ran() && (outcome.type() != Outcome::Type::snooze || outcomes_.failures == 0)) {
        const auto run = floor<std::chrono::milliseconds>(job.run_time());
        const auto now = as_wall_time(job.started_at() + run);
        if (outcomes_.succeeded_at < floor<days>(now)) outcomes_.longest_run /= 2;
        outcomes_ = {now, std::max(outcomes_.longest_run, run)};
    }
}

RecentOutcomes Reporter::outcomes() const {
    const std::lock_guard lock(mutex_);
    return outcomes_;
}

void Reporter::warn(std::string_view text, const Job* job) const {
    report({.type = BrokerEvent::Type::warning, .text = text}, job);
}

void Reporter::report_error(const Error& error, int attempt) const {
    report(
        {.type = BrokerEvent::Type::error,
         .job_id = error.job_id() ? &*error.job_id() : nullptr,
         .attempt = attempt,
         .text = error.what(),
         .error = &error});
}

Error Reporter::to_error(
    const std::exception_ptr& exception, std::string_view operation,
    const std::optional<Id>& job) const {
    const auto wrap = [&](std::string_view reason) {
        return queue_.located(
            Error(ErrorCode::database, fmt::format("{} failed: {}", operation, reason)), job);
    };
    try {
        std::rethrow_exception(exception);
    } catch (const Error& error) {
        return queue_.located(error, job);
    } catch (const std::exception& error) {
        return wrap(error.what());
    } catch (...) {
        return wrap("an exception that is not a std::exception was thrown");
    }
}

} // namespace rowq::detail::consume
