#include "model/history.hpp"

#include <algorithm>
#include <sstream>

namespace rowq::test::model {

void History::record(const std::string& line) {
    std::istringstream words(line);
    Time time = 0;
    Run run;
    std::string event;
    words >> time >> run.worker >> event >> run.id;
    if (event == "paused") ++paused_subscriptions[run.worker];
    if (event == "resumed") --paused_subscriptions[run.worker];
    if ((event == "error" || event == "lost") && time < first_fault) errors.push_back(line);
    if (event == "start") {
        words >> run.job >> run.attempt >> run.call;
        run.time.begin = time;
        return runs.push_back(run);
    }
    const auto found = std::ranges::find_if(runs, [&](const Run& one) {
        return one.worker == run.worker && one.id == run.id &&
               (event == "end" ? one.time.end == never : one.fate.empty());
    });
    if (found == runs.end() || event == "warning") return;
    if (event == "end") {
        found->time.end = time;
        words >> found->outcome;
        return;
    }
    if (event == "failed") { // as when its transaction fails, after it has chosen to park the job
        if (found->outcome == "park") found->outcome = "retry_after";
        return;
    }
    found->fate = event;
    if (!found->committed()) return;
    words >> found->settled_as;
    found->settled_at = time;
}

namespace {

// No check depends on how fast the machine is. Each compares the order of events, or, for rates,
// gets only more lenient when a start is late.
class Checker {
public:
    Checker(const Scenario& scenario, const History& history)
        : scenario_(scenario), history_(history) {}

    std::vector<std::string> check() && {
        for (const auto& error : history_.errors) report("an error without a fault: {}", error);
        for (const Job& job : history_.jobs) {
            if (job.exists()) check_fate(job);
            if (job.stored_result) check_result(job);
            if (!job.unique_key.empty()) check_unique_push(job);
        }
        for (const Run& run : history_.runs) {
            check_start(run);
            check_deadline_and_parents(run);
            if (!had_claim(run)) continue;
            for (const Run& earlier : history_.runs) {
                if (earlier.time.begin < run.time.begin && had_claim(earlier))
                    check_pair(earlier, run);
            }
            if (scenario_.has_groups()) check_overtaking(run);
            for (const auto& limit : scenario_.limits) check_limit(limit, run);
        }
        return std::move(violations_);
    }

private:
    template <class... Arguments>
    void report(fmt::format_string<Arguments...> format, Arguments&&... arguments) {
        violations_.push_back(fmt::format(format, std::forward<Arguments>(arguments)...));
    }
    [[nodiscard]] const Job& job_of(const Run& run) const { return history_.jobs.at(run.job); }
    template <class Predicate>
    [[nodiscard]] auto count_runs(const Job& job, const Predicate& predicate) const {
        return std::ranges::count_if(
            history_.runs, [&](const Run& run) { return run.job == job.number && predicate(run); });
    }
    [[nodiscard]] bool had_claim(const Run& run) const {
        return run.committed() || run.time.end < history_.first_fault;
    }
    [[nodiscard]] static bool same_unique_key(const Job& a, const Job& b) {
        return !a.unique_key.empty() && a.unique_key == b.unique_key && a.queue == b.queue;
    }
    [[nodiscard]] bool same_group(const Job& a, const Job& b) const {
        return scenario_.has_groups() && a.queue == b.queue &&
               (scenario_.order != Order::keys || a.key == b.key);
    }
    // When the first push began that may have replaced the job.
    [[nodiscard]] Time replaced_at(const Job& job) const {
        const auto found = std::ranges::find_if(history_.jobs, [&](const Job& later) {
            return later.number > job.number && same_unique_key(job, later) &&
                   later.policy == OnConflict::replace;
        });
        return found == history_.jobs.end() ? never : found->pushed.begin;
    }

    // A job that has lost its key to a redriven one is ignored by pushes until it has the key again.
    [[nodiscard]] bool may_have_lost_key(const Job& job, Time time) const {
        return scenario_.has_workflows && (scenario_.is_strict() || !job.parents.empty()) &&
               std::ranges::any_of(history_.jobs, [&](const Job& other) {
                   return same_unique_key(job, other) && other.redriven < time;
               });
    }
    // Finishing a wait for another job renews the attempts. A run that does not snooze has finished it.
    [[nodiscard]] int last_attempt_of(const Job& job) const {
        const auto renewed = std::ranges::find_if(history_.runs, [&](const Run& run) {
            return run.job == job.number && !run.outcome.empty() && run.outcome != "snooze";
        });
        if (job.awaited == 0 || renewed == history_.runs.end()) return max_attempts;
        return renewed->attempt - 1 + max_attempts;
    }

    void check_fate(const Job& job) {
        const auto returned = [&](std::string_view outcome) {
            return count_runs(job, [&](const Run& run) { return run.outcome == outcome; }) > 0;
        };
        const bool removed = job.cancelled.happened() || replaced_at(job) != never;
        const bool dead = job.found_dead != never;
        if (!removed && !dead && !returned("ack") && !returned("drop"))
            report("job {} was lost", job.number);
        const bool has_other_cause =
            job.stored_result == ResultState::expired || may_have_failed_parent(job);
        if (dead && !removed && !has_other_cause && history_.first_fault == never &&
            count_runs(job, [](const Run& run) { return run.settled_as == "dead_letter"; }) == 0)
            report("job {} died without a cause", job.number);
        if (scenario_.driver != Driver::transaction) return;
        const bool acked =
            count_runs(job, [](const Run& run) { return run.settled_as == "ack"; }) > 0 ||
            (!removed && !dead && !returned("drop"));
        if (job.ledger_rows < int{acked} || job.ledger_rows > int{returned("ack") && !dead})
            report("the writes of job {} were committed {} times", job.number, job.ledger_rows);
    }

    [[nodiscard]] bool may_have_failed_parent(const Job& job) const {
        return job.dies_with_parents && std::ranges::any_of(history_.jobs, [&](const Job& parent) {
                   return parent.exists() && job.parents.contains(parent.id) &&
                          (parent.stored_result != ResultState::done || parent.redriven != never);
               });
    }

    void check_result(const Job& job) {
        const auto chose_ack = count_runs(job, [](const Run& run) { return run.outcome == "ack"; });
        const auto acked = count_runs(job, [](const Run& run) { return run.settled_as == "ack"; });
        const auto state = job.stored_result.value();
        if (state == ResultState::pending ||
            (state == ResultState::done ? chose_ack == 0 : acked > 0) ||
            (state == ResultState::expired && !job.expires))
            report("job {} has the result {}", job.number, rowq::to_string(state));
    }

    // A handler's start is logged some time after the check of its deadline. So the deadline is compared
    // with what must have preceded that check.
    void check_deadline_and_parents(const Run& run) {
        const Job& job = job_of(run);
        Time earliest = history_.began;
        std::set<std::int64_t> acked;
        for (const Run& other : history_.runs) {
            if (!job.parents.contains(other.id) || other.outcome != "ack" ||
                other.time.end > run.time.begin)
                continue;
            acked.insert(other.id);
            if (other.finished() && job_of(other).redriven == never)
                earliest = std::max(earliest, other.time.end);
        }
        if (job.dies_with_parents && acked != job.parents)
            report("job {} started although a parent had not succeeded", job.number);
        if (job.expires && run.time.begin < job.redriven &&
            std::chrono::microseconds(earliest - job.pushed.end) > *job.expires)
            report("job {} started after its deadline", job.number);
    }

    void check_start(const Run& run) {
        const Job& job = job_of(run);
        const Time start = run.time.begin;
        if (!job.exists()) report("job {} ran, but was a duplicate", job.number);
        for (const auto& pause : history_.pauses) {
            if (job.pushed.begin > pause.begin && start < pause.end)
                report("job {} started during a pause", job.number);
        }
        if (job.key == paused_key && start < history_.key_paused_until)
            report("job {} started during the pause of its key", job.number);
        if (had_claim(run) && start > job.cancelled.end && !job.cancel_was_pending)
            report("job {} started after it was cancelled", job.number);
        if (run.attempt > last_attempt_of(job)) report("job {} exceeded its attempts", job.number);
        if (start > history_.first_fault || start > job.redriven) return;
        const auto failures = count_runs(job, [&](const Run& earlier) {
            return earlier.time.begin < start && earlier.settled_as.starts_with("retry");
        });
        // A worker may be killed between a commit and its report.
        const auto unknown =
            count_runs(job, [](const Run& one) { return one.fate.empty() || one.fate == "error"; });
        if (run.attempt <= failures || run.attempt > failures + unknown + 1)
            report("job {} is on attempt {} after {} failures", job.number, run.attempt, failures);
    }

    // Names what keeps two runs from overlapping, if anything does.
    [[nodiscard]] const char* exclusion(const Run& first, const Run& second) const {
        const Job &a = job_of(first), &b = job_of(second);
        if (a.number == b.number) return "claim";
        if (same_unique_key(a, b) && std::min(a.redriven, b.redriven) == never) return "unique key";
        if (scenario_.locks_keys && a.key == b.key) return "lock key";
        if (first.worker == second.worker && first.call == second.call) return nullptr;
        return same_group(a, b) ? "FIFO group" : nullptr;
    }

    void check_pair(const Run& first, const Run& second) {
        const Job &a = job_of(first), &b = job_of(second);
        const Time start = second.time.begin;
        if (const auto* what = exclusion(first, second); what != nullptr && start < first.time.end)
            report("jobs {} and {} had the same {} at once", a.number, b.number, what);
        if (a.number > b.number && same_unique_key(a, b) && start < b.redriven &&
            !may_have_lost_key(b, start))
            report("the stale job {} ran after job {} of its unique key", b.number, a.number);
        const bool keeps_place = b.unique_key.empty() &&
                                 (start < b.redriven || scenario_.fifo_order == FifoOrder::strict);
        if (scenario_.is_strict() && a.id > b.id && same_group(a, b) && first.committed() &&
            keeps_place)
            report("job {} overtook job {} in strict order", a.number, b.number);
        const bool overlaps_parent =
            a.parents.contains(b.id)
                ? start < b.redriven
                : b.parents.contains(a.id) && start < first.time.end && start < a.redriven;
        if (overlaps_parent)
            report(
                "of jobs {} and {}, one started before its parent had ended", a.number, b.number);
        if (a.awaited == b.id && first.outcome != "snooze" && start > first.time.end &&
            start < b.redriven)
            report("job {} went on before job {}, which it awaits, had ended", a.number, b.number);
        if (a.number != b.number) return;
        if (first.finished() || (first.settled_as == "dead_letter" && start < a.redriven))
            report("job {} ran again after {}", a.number, first.settled_as);
        if (first.outcome == "park" && first.committed() && start < std::min(a.retried, a.redriven))
            report("job {} ran before it was due", a.number);
        if (first.time.end > a.cancelled.end && start < history_.first_fault)
            report("job {} ran again after it was cancelled", a.number);
    }

    // In every order, a job does not start before a due job that sorts before it has had its turn.
    void check_overtaking(const Run& run) {
        const Job& job = job_of(run);
        const Time start = run.time.begin;
        for (const Job& ahead : history_.jobs) {
            if (!same_group(ahead, job) || !ahead.unique_key.empty() || ahead.id >= job.id ||
                ahead.cancelled.begin < start || ahead.may_end_unstarted())
                continue;
            if (scenario_.fifo_order == FifoOrder::strict && run.committed() &&
                ahead.found_dead != never && start < ahead.found_dead)
                report("job {} overtook the dead job {}", job.number, ahead.number);
            if (!scenario_.is_strict() && (ahead.delayed || ahead.priority > job.priority))
                continue;
            if (count_runs(ahead, [&](const Run& one) { return one.time.begin <= start; }) == 0)
                report("job {} started before job {}", job.number, ahead.number);
        }
    }

    void check_limit(const Limit& limit, const Run& run) {
        const Job& job = job_of(run);
        const Time start = run.time.begin;
        if (job.queue != limit.queue || limit.partition_key.value_or(job.key) != job.key) return;
        std::int64_t started = 0, running = 0;
        for (const Run& other : history_.runs) {
            if (job_of(other).queue != job.queue || other.time.begin > start ||
                ((limit.per_partition_key || limit.partition_key) && job_of(other).key != job.key))
                continue;
            ++started;
            if (had_claim(other) && other.time.end > start) ++running;
        }
        // The slots of row and advisory locks end with a session of their own.
        const bool has_slots =
            scenario_.strategy == ClaimStrategy::lease || start < history_.first_disconnect;
        if (limit.concurrency && running > *limit.concurrency && has_slots)
            report("{} jobs ran at once when job {} started", running, job.number);
        if (!limit.rate) return;
        const auto earned = std::chrono::microseconds(start - history_.began) * limit.rate->jobs /
                            limit.rate->period;
        if (started > limit.rate->effective_burst() + earned)
            report("job {} started beyond the rate", job.number);
    }

    void check_unique_push(const Job& push) {
        bool served = push.exists() || push.policy == OnConflict::keep;
        for (const Job& other : history_.jobs) {
            if (!same_unique_key(push, other) || !other.exists()) continue;
            const auto starts_after = [&](Time time) {
                return count_runs(other, [&](const Run& run) { return run.time.begin > time; }) > 0;
            };
            served |= starts_after(push.pushed.begin) || other.number > push.number ||
                      (other.id == push.id && other.cancelled.happened());
            if (other.number >= push.number || other.redriven != never) continue;
            const auto settled_before = [&](const Run& run) {
                return run.settled_at < push.pushed.begin;
            };
            const bool ended = other.cancelled.end < push.pushed.begin ||
                               count_runs(other, [&](const Run& run) {
                                   return settled_before(run) &&
                                          (run.finished() || run.settled_as == "dead_letter");
                               }) > 0;
            if (!push.exists() && push.id == other.id && ended)
                report("job {} was dropped for job {}, which had ended", push.number, other.number);
            const bool waited = other.retried > push.pushed.end &&
                                count_runs(other, [&](const Run& run) {
                                    return settled_before(run) && run.outcome == "park";
                                }) > 0;
            if (push.result == PushOutcome::replaced && waited && starts_after(push.pushed.end) &&
                !may_have_lost_key(other, push.pushed.end))
                report("job {} ran after job {} had replaced it", other.number, push.number);
        }
        if (!served) report("no job of its unique key started after push {}", push.number);
    }

    const Scenario& scenario_;
    const History& history_;
    std::vector<std::string> violations_;
};

} // namespace

std::vector<std::string> violations(const Scenario& scenario, const History& history) {
    return Checker(scenario, history).check();
}

} // namespace rowq::test::model
