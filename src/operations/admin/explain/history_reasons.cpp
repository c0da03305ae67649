// What a job's row cannot show: how its runs have ended, and which jobs have run in its place.
#include "operations/admin/explain/situation.hpp"

#include <rowq/internal/text.hpp>

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cctype>

namespace rowq::detail::admin {

namespace {

Evidence run_evidence(const RunRecord& run) {
    return known_facts(
        {{"outcome", std::string(to_string(run.outcome))},
         {"ended_at", time_in_seconds(run.ended_at)},
         {"run_time", run.run_time ? fmt::format("{} ms", run.run_time->count() / 1'000) : ""},
         {"attempt", run.attempt > 0 ? std::to_string(run.attempt) : ""},
         {"worker", run.worker},
         {"error", run.error}});
}

} // namespace

Reason as_reason(Finding finding) {
    for (auto* text : {&finding.message, &finding.fix}) {
        if (text->empty()) continue;
        text->front() = static_cast<char>(std::toupper(static_cast<unsigned char>(text->front())));
        *text += '.';
    }
    for (auto& fact : finding.evidence) std::ranges::replace(fact.first, ' ', '_');
    return {finding.code, finding.message, finding.fix, finding.evidence};
}

// A worker that has lost its claim may record that after another has finished the job.
bool add_recorded_ending(const Situation& at, Reasons& reasons) {
    using enum RunOutcome;
    const auto& runs = at.facts.runs;
    const auto last = std::ranges::find_if(
        runs, [](const RunRecord& run) { return run.outcome != lost && run.outcome != crashed; });
    if (last == runs.end()) return false;
    const auto add = [&](const char* code, const char* ending) {
        reasons.push_back(
            {code,
             fmt::format(
                 "The job {} {} ago, and has left the table.", ending,
                 rounded_duration(at.facts.now - last->ended_at)),
             fmt::format("See its runs with {}.", at.command("show", at.facts.id)),
             run_evidence(*last)});
        return true;
    };
    switch (last->outcome) {
    case succeeded: return add("done", "succeeded");
    case dropped: return add("done", "was dropped by its handler");
    case dead: return add("dead", "failed for good");
    case expired: return add("expired", "expired");
    case cancelled: return add("cancelled", "was cancelled");
    case deleted: return add("deleted", "was deleted");
    default: return false;
    }
}

void add_history_of_missing(const Situation& at, Reason& missing) {
    if (!at.facts.runs.empty()) {
        missing.message =
            "The job has left the table, but the history has no record of its end. It may have been deleted with SQL.";
        missing.evidence = run_evidence(at.facts.runs.front());
    } else if (at.facts.history_since) {
        missing.message += fmt::format(
            " The history, which goes back to {}, has no record of it.",
            time_in_seconds(*at.facts.history_since));
    }
}

void add_past_runs(const Situation& at, Reasons& reasons) {
    const auto& runs = at.facts.runs;
    if (runs.empty() || !at.facts.job || at.job().state == JobState::done) return;
    const RunRules rules{at.facts.now, at.facts.patience};
    Reasons patterns;
    if (auto loop = rules.judge_job(runs, at.facts.crashes)) {
        patterns.push_back(as_reason(std::move(*loop)));
    } else if (runs.front().outcome == RunOutcome::crashed) {
        reasons.push_back(
            {"crashed",
             "A process died or lost its claim while it held the job. The job need not be the cause.",
             "", run_evidence(runs.front())});
    }
    for (auto& host : rules.judge_hosts(at.facts.runs_of_queue)) {
        if (is_failure(runs.front().outcome) &&
            fact_of(host.evidence, "host") == runs.front().host())
            patterns.push_back(as_reason(std::move(host)));
    }
    // These reasons promise that the job is on its way, which a pattern in its runs contradicts.
    constexpr std::array routine{"leased",       "running",    "not_due", "backing_off",
                                 "workers_busy", "jobs_ahead", "ready",   "unknown"};
    const bool is_routine = std::count(routine.begin(), routine.end(), reasons.front().code) > 0;
    // Missing workers are the result of a crash loop, and new ones would die too.
    const bool killed_workers =
        !patterns.empty() && patterns.front().code == "crash_loop" &&
        (reasons.front().code == "no_worker" || reasons.front().code == "workers_unresponsive");
    reasons.insert(
        is_routine || killed_workers ? reasons.begin() : reasons.end(), patterns.begin(),
        patterns.end());
}

// A long wait is only a backlog as long as some jobs of the same priority run.
void add_starvation(const Situation& at, Reasons& reasons) {
    const auto& facts = at.facts;
    const auto is_working = [&](const Subscriber& one) {
        const auto& outcomes = one.subscription->outcomes;
        return outcomes.succeeded_at >
               facts.now - std::max<std::chrono::milliseconds>(
                               std::chrono::minutes(1), 2 * outcomes.longest_run);
    };
    const auto had_turn = [&](const RunRecord& run) {
        return run.run_time && run.priority == facts.columns.priority;
    };
    if (!facts.overtaken_by || std::ranges::none_of(at.subscribers, is_working) ||
        std::ranges::any_of(facts.runs_of_queue, had_turn))
        return;
    const auto priority = std::to_string(facts.columns.priority.value_or(0));
    reasons.push_back(
        {"starved",
         fmt::format(
             "The job has been due for {}. Newer, more urgent jobs keep the workers of {} from reaching priority {}.",
             rounded_duration(facts.now - at.job().due_at.value_or(facts.now)), at.queue_phrase(),
             priority),
         "Add workers, or move such jobs to a queue with workers or a weight of its own.",
         {{"priority", priority}, {"overtaken_by", rowq::to_string(*facts.overtaken_by)}}});
}

} // namespace rowq::detail::admin
