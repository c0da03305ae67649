#include "operations/admin/explain/run_rules.hpp"

#include "core/model/table/attempt_limits.hpp"
#include "operations/admin/explain/situation.hpp"

#include <rowq/internal/text.hpp>

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>

namespace rowq::detail::admin {

namespace {

using RunRefs = std::vector<const RunRecord*>;

// Two crashes can hit a bystander.
constexpr std::size_t repeated_crashes = 3;
// A rolling deployment can pass a job to an old process more than once.
constexpr std::size_t repeated_interruptions = 5;
constexpr std::size_t repeated_snoozes = 20;
// The runs that show how a subject is doing now, and those that it is compared with.
constexpr std::size_t current_runs = 10, reference_runs = 20;
constexpr std::int64_t judged_endings = 100;

// Crashes and lost claims come in bursts that say nothing about a handler. Neither do the jobs that
// die with a parent, which have no attempt.
bool attempt_failed(const RunRecord* run) {
    return run->outcome == RunOutcome::failed ||
           (run->outcome == RunOutcome::dead && run->run_time);
}

bool attempt_succeeded(const RunRecord* run) {
    return run->outcome == RunOutcome::succeeded || run->outcome == RunOutcome::dropped;
}

// Whether the job's earlier records need no attention any more.
bool closes_case(const RunRecord& run) {
    using enum RunOutcome;
    return attempt_succeeded(&run) || run.outcome == cancelled || run.outcome == deleted ||
           run.outcome == redriven;
}

RunRefs newest_of(RunRefs runs, std::size_t count) {
    runs.resize(std::min(runs.size(), count));
    return runs;
}

std::size_t failures_in(const RunRefs& runs) {
    return static_cast<std::size_t>(std::ranges::count_if(runs, attempt_failed));
}

RunRefs leading_failures(const RunRefs& runs) {
    return {runs.begin(), std::ranges::find_if_not(runs, attempt_failed)};
}

std::size_t jobs_in(const RunRefs& runs) {
    std::set<Id> jobs;
    for (const auto* run : runs) jobs.insert(run->job);
    return jobs.size();
}

// At least half have failed, and the latest runs show no recovery.
bool mostly_fail(const RunRefs& runs) {
    return failures_in(newest_of(runs, 2 * long_failure_streak)) >= long_failure_streak &&
           failures_in(newest_of(runs, current_runs)) > 0;
}

// The runs that mostly_fail() looks at, or more if they have all failed.
RunRefs failing_stretch(const RunRefs& runs) {
    return newest_of(runs, std::max(leading_failures(runs).size(), 2 * long_failure_streak));
}

RunRefs references_to(const Runs& runs) {
    RunRefs all;
    for (const auto& run : runs) all.push_back(&run);
    return all;
}

RunRefs timed_successes(RunRefs runs) {
    std::erase_if(runs, [](const auto* run) {
        return run->outcome != RunOutcome::succeeded || !run->run_time;
    });
    return runs;
}

std::chrono::milliseconds run_time_percentile(RunRefs runs, std::size_t percent) {
    std::ranges::sort(runs, {}, &RunRecord::run_time);
    return std::chrono::ceil<std::chrono::milliseconds>(
        runs.at(runs.size() * percent / 100)->run_time.value());
}

// The time that nearly all current runs take. Empty below a second, where load alone multiplies it.
std::optional<std::chrono::milliseconds> notable_run_time(const RunRefs& runs, Timestamp now) {
    const auto current = newest_of(timed_successes(runs), current_runs);
    if (current.size() < current_runs || current.front()->ended_at < now - problem_memory)
        return std::nullopt;
    const auto time = run_time_percentile(current, 10);
    return time >= std::chrono::seconds(1) ? std::optional(time) : std::nullopt;
}

Evidence about_kind_of(const RunRecord& run, Evidence facts) {
    facts.insert(facts.begin(), {{"queue", run.queue}, {"kind", run.kind}});
    return known_facts(std::move(facts));
}

// Compares quick current runs with slow reference runs, so that a mix of small and large jobs passes.
std::optional<Evidence> slowdown_of(const RunRefs& runs, const RunRefs& reference, Timestamp now) {
    constexpr int factor = 5;
    const auto time = notable_run_time(runs, now);
    if (!time || reference.size() < reference_runs) return std::nullopt;
    const auto usual = run_time_percentile(reference, 90);
    if (*time / factor < usual) return std::nullopt;
    return about_kind_of(
        *runs.front(), {{"run time", fmt::format("{} ms", time->count())},
                        {"usual run time", fmt::format("{} ms", usual.count())}});
}

// `runs` must have a failure.
Evidence failure_evidence(const RunRefs& runs) {
    const RunRecord& latest = **std::ranges::find_if(runs, attempt_failed);
    const auto shown = failing_stretch(runs);
    return about_kind_of(
        latest, {{"failed", fmt::format("{} of the last {}", failures_in(shown), shown.size())},
                 {"latest job", rowq::to_string(latest.job)},
                 {"error", error_summary(latest.error)}});
}

// `all` has the attempts of every host. Only those at the same kinds of jobs are comparable.
std::optional<Finding> compare_host(const RunRefs& own, const RunRefs& all, Timestamp now) {
    if (own.front()->ended_at < now - problem_memory) return std::nullopt;
    const bool fails = mostly_fail(own) && jobs_in(own) >= current_runs;
    if (!fails && !notable_run_time(own, now)) return std::nullopt;
    const auto host = own.front()->host();
    const auto current = fails ? failing_stretch(own) : own;
    std::set<std::pair<std::string_view, std::string_view>> kinds;
    for (const auto* run : current) {
        if (!fails || attempt_failed(run)) kinds.emplace(run->queue, run->kind);
    }
    RunRefs peers = all;
    std::erase_if(peers, [&](const auto* run) {
        return !kinds.contains({run->queue, run->kind}) || run->host() == host;
    });
    // Hosts that have stopped long ago, or before the trouble began, prove nothing.
    if (peers.empty() ||
        peers.front()->ended_at < std::max(current.back()->ended_at, now - problem_memory))
        return std::nullopt;
    const auto on_host = [&](Evidence facts) {
        facts.insert(facts.begin(), {"host", host});
        return facts;
    };
    if (fails) {
        peers = newest_of(peers, reference_runs);
        if (peers.size() < current_runs || failures_in(peers) > peers.size() / 5)
            return std::nullopt;
        return Finding{
            "host_failing", Severity::warning,
            "jobs fail on one host, while the same kinds succeed on others",
            on_host(failure_evidence(own)),
            "stop that host's workers, and compare its release, settings, disk and network with the others'"};
    }
    const auto slowdown =
        kinds.size() == 1 ? slowdown_of(own, timed_successes(peers), now) : std::nullopt;
    if (!slowdown) return std::nullopt;
    return Finding{
        "host_slow", Severity::info, "jobs take much longer on one host than on the others",
        on_host(*slowdown), "check that host's load, memory, disk and network"};
}

} // namespace

std::string fact_of(const Evidence& evidence, std::string_view name) {
    const auto found = std::ranges::find(evidence, name, &Evidence::value_type::first);
    return found == evidence.end() ? "" : found->second;
}

// A host is judged as a whole, and then kind by kind, because it may lack what only one kind needs.
std::vector<Finding> RunRules::judge_hosts(const Runs& runs) const {
    RunRefs attempts;
    std::map<std::string, RunRefs> hosts;
    for (const auto& run : runs) {
        if (run.worker.empty() || !(attempt_failed(&run) || attempt_succeeded(&run))) continue;
        attempts.push_back(&run);
        hosts[run.host()].push_back(&run);
    }
    std::vector<Finding> findings;
    for (const auto& [host, own] : hosts) {
        std::map<std::pair<std::string, std::string>, RunRefs> kinds;
        for (const auto* run : own) kinds[{run->queue, run->kind}].push_back(run);
        auto finding = compare_host(own, attempts, now);
        for (const auto& [kind, of_kind] : kinds) {
            if (!finding) finding = compare_host(of_kind, attempts, now);
        }
        if (finding) findings.push_back(std::move(*finding));
    }
    return findings;
}

// The processes that die together, as with their host, count once: their runs overlap.
std::optional<Finding> RunRules::judge_crashes(const Runs& runs) const {
    std::map<std::string, std::set<std::string>> kinds_by_process;
    std::set<std::string> hosts;
    std::size_t crashes = 0;
    auto before = Timestamp::max();
    for (const auto& run : runs) {
        if (run.outcome != RunOutcome::crashed || run.worker.empty() ||
            run.ended_at < now - problem_memory)
            continue;
        if (run.ended_at < before) ++crashes;
        before = std::min(before, run.started_at().value_or(run.ended_at));
        kinds_by_process[run.worker].insert(run.kind);
        hosts.insert(run.host());
    }
    if (crashes < repeated_crashes) return std::nullopt;
    auto common = kinds_by_process.begin()->second;
    for (const auto& process : kinds_by_process)
        std::erase_if(common, [&](const auto& kind) { return !process.second.contains(kind); });
    return Finding{
        "workers_crashing", Severity::warning, "worker processes keep dying while they run jobs",
        known_facts(
            {{"crashes", std::to_string(crashes)},
             {"hosts", comma_list(hosts)},
             {"kinds running each time", comma_list(common)}}),
        "look for out-of-memory kills and failed liveness probes on those hosts"};
}

// A long job shares the crashes of a culprit until its head start is long enough; see consume::Suspects. So a job
// is blamed only for crashes that other jobs do not explain.
static bool causes_crashes(const RunRefs& own, const Runs& all_crashes) {
    if (own.size() < repeated_crashes) return false;
    if (own.size() >= crashes_to_run_alone + repeated_crashes) return true;
    // Two culprits can hit a short job four times. It is short if no heartbeat has seen it run.
    const auto is_unseen = [](const RunRecord* run) { return run->worker.empty(); };
    if (std::count_if(own.begin(), own.end() - repeated_crashes, is_unseen) >= 2) return true;
    std::map<Id, std::size_t> others;
    for (const auto& crash : all_crashes) {
        // The same crash is recorded for each job when that is claimed again, so the other may be one behind.
        const bool is_since = crash.ended_at > own.back()->ended_at - problem_memory;
        if (is_since && crash.job != own[0]->job && ++others[crash.job] + 1 >= own.size())
            return false;
    }
    return true;
}

std::optional<Finding> RunRules::judge_job(const Runs& runs, const Runs& all_crashes) const {
    using enum RunOutcome;
    std::map<RunOutcome, RunRefs> by_outcome;
    for (const auto& run : runs) {
        if (closes_case(run) || run.outcome == suspended) break; // a new wait is progress
        // A job that has snoozed since has shown that it can run to its end.
        if (run.outcome != snoozed && by_outcome.contains(snoozed)) continue;
        if (run.run_time || run.outcome != interrupted) by_outcome[run.outcome].push_back(&run);
    }
    const auto loop = [&](const char* code, RunOutcome outcome, const char* message,
                          const char* fix) {
        const auto& repeats = by_outcome[outcome];
        std::set<std::string> workers;
        for (const auto* run : repeats) workers.insert(run->worker);
        workers.erase("");
        return Finding{
            code, Severity::warning, message,
            about_kind_of(
                runs.front(),
                {{"job", rowq::to_string(runs.front().job)},
                 {std::string(to_string(outcome)), fmt::format("{} times", repeats.size())},
                 {"since", time_in_seconds(repeats.back()->ended_at)},
                 {"workers", comma_list(workers)}}),
            fix};
    };
    // A job that has died cannot crash a third time, and ran beside no other suspect on its last attempt.
    const bool is_dead = by_outcome.contains(dead);
    const bool died_of_crash = is_dead && !by_outcome[dead].front()->run_time;
    if (died_of_crash ? by_outcome[crashed].size() >= 2
                      : causes_crashes(by_outcome[crashed], all_crashes))
        return loop(
            "crash_loop", crashed,
            "the processes that take this job keep dying, so it probably crashes them",
            "look for out-of-memory kills, and at the job's payload; cancel the job, or set max_attempts");
    if (is_dead) return std::nullopt;
    if (by_outcome[interrupted].size() >= repeated_interruptions)
        return loop(
            "interruption_loop", interrupted,
            "this job is always interrupted before it can finish, and starts again",
            "restart its workers less often, give them a longer grace period, or divide the job into steps");
    const auto& snoozes = by_outcome[snoozed];
    if (snoozes.size() < repeated_snoozes) return std::nullopt;
    const auto duration = now - snoozes.back()->ended_at;
    if (snoozes.size() < runs_per_subject / 2 && !is_very_long(duration, options))
        return std::nullopt;
    auto finding = loop(
        "snooze_loop", snoozed,
        "this job keeps snoozing, which uses no attempts, so nothing ends it",
        "check what its handler waits for, or cancel the job; for a long wait, use an event or a longer snooze");
    // A healthy job may poll every second for some minutes.
    if (!is_very_long(2 * duration, options)) finding.severity = Severity::info;
    return finding;
}

// The retries of a few bad jobs can outnumber all other runs, so rates are those of first attempts.
std::optional<Finding> RunRules::judge_failures(const Runs& runs) const {
    constexpr std::size_t new_jobs_of_rare_kind = 5;
    std::set<Id> closed;
    RunRefs attempts, first_attempts;
    for (const auto& run : runs) {
        if (closes_case(run)) closed.insert(run.job);
        if (!attempt_succeeded(&run) && (!attempt_failed(&run) || closed.contains(run.job)))
            continue;
        attempts.push_back(&run);
        if (run.attempt <= 1 || attempt_succeeded(&run)) first_attempts.push_back(&run);
    }
    const auto streak = leading_failures(attempts);
    const bool never_works = streak.size() == attempts.size();
    const bool worked_recently =
        !never_works && attempts[streak.size()]->ended_at > now - problem_memory;
    const bool all_fail =
        (never_works && streak.size() >= long_failure_streak) ||
        (!worked_recently && jobs_in(leading_failures(first_attempts)) >= new_jobs_of_rare_kind);
    if (!all_fail && !mostly_fail(first_attempts)) return std::nullopt;
    return Finding{
        "jobs_failing", Severity::warning, "most recent jobs of one kind fail",
        failure_evidence(all_fail ? streak : first_attempts),
        "fix its handler or what that depends on; see \"rowq errors\""};
}

// A job counts by its newest record, so one that an operator has redriven or deleted does not count as dead.
std::optional<Finding> RunRules::judge_endings(const Runs& runs) const {
    std::set<Id> seen;
    Endings endings;
    for (const auto& run : runs) {
        if (endings.all() == judged_endings || !seen.insert(run.job).second) continue;
        if (attempt_succeeded(&run)) ++endings.done;
        if (run.outcome == RunOutcome::dead) ++endings.dead;
        if (run.outcome == RunOutcome::expired) ++endings.expired;
    }
    return judge_endings(endings);
}

std::optional<Finding> RunRules::judge_endings(const Endings& endings) const {
    const auto lost = endings.dead + endings.expired;
    const bool may_be_chance = lost < 5 && endings.all() < judged_endings;
    if (may_be_chance || lost * 100 <= endings.all() * options.max_dead_percent)
        return std::nullopt;
    return Finding{
        "jobs_dying",
        Severity::warning,
        fmt::format("{} of the last {} jobs are dead or expired", lost, endings.all()),
        {{"dead", std::to_string(endings.dead)}, {"expired", std::to_string(endings.expired)}},
        endings.dead >= endings.expired
            ? "see \"rowq errors\", fix the cause, and redrive or delete the jobs"
            : "add workers, or give the jobs later deadlines"};
}

bool RunRules::may_be_slow(const Runs& runs) const {
    return notable_run_time(references_to(runs), now).has_value();
}

std::optional<Finding> RunRules::judge_speed(const Runs& runs, const Runs& earlier) const {
    auto reference = timed_successes(references_to(earlier));
    std::ranges::reverse(reference);
    auto evidence = slowdown_of(references_to(runs), newest_of(reference, reference_runs), now);
    if (!evidence) return std::nullopt;
    evidence->emplace_back("compared with", time_in_seconds(reference.front()->ended_at));
    return Finding{
        "jobs_slower", Severity::info, "jobs of one kind take much longer than before", *evidence,
        "look at what has changed since: a release, a migration, or a service that the handler calls"};
}

} // namespace rowq::detail::admin
