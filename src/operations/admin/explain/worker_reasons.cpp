// Workers that are missing, busy or failing, according to their heartbeats.
#include "core/foundation/base/value_conversions.hpp"
#include "core/model/table/attempt_limits.hpp"
#include "core/storage/sql/text.hpp"
#include "operations/admin/explain/situation.hpp"

#include <rowq/internal/similar_name.hpp>
#include <rowq/internal/text.hpp>

#include <fmt/format.h>

#include <algorithm>

namespace rowq::detail::admin {

namespace {

// Returns null unless every worker that could take the job has such a problem.
const WorkerProblem* problem_of_all(const Situation& at, std::string_view code) {
    const WorkerProblem* example = nullptr;
    for (const auto& subscriber : at.subscribers) {
        const auto& problems = subscriber.process->problems;
        const auto found = std::ranges::find_if(problems, [&](const WorkerProblem& one) {
            return one.code == code && one.queue.value_or(at.job().queue) == at.job().queue;
        });
        if (found == problems.end()) return nullptr;
        example = &*found;
    }
    return example;
}

void add_unknown_kind(const Situation& at, Reasons& reasons) {
    reasons.push_back(
        {"unknown_kind",
         fmt::format(
             "No live worker of {} has a handler for {}, so the job waits without using an attempt.",
             at.queue_phrase(),
             at.job().kind.empty() ? "jobs without a kind" : "the kind " + at.job().kind),
         "Start a worker that has one. If the kind was renamed or misspelled, add an alias.",
         known_facts(
             {{"kind", at.job().kind},
              {"similar_kind", similar_name(at.job().kind, at.other_kinds)},
              {"known_kinds", comma_list(at.other_kinds)}})});
}

} // namespace

void add_rejections(const Situation& at, Reasons& reasons) {
    for (const auto& problem : at.facts.live.problems_of(at.job())) {
        const bool settles = problem.code == "settlement_rejected";
        if (!settles && (problem.code != "claim_rejected" || at.job().state != JobState::due))
            continue;
        reasons.push_back(
            {problem.code,
             fmt::format(
                 "The database has rejected {}: {}",
                 settles ? "the outcome of the job's last run" : "the claim of the job",
                 problem.message),
             settles
                 ? "Remove the cause of the error. Until then, no run of the job can be recorded."
                 : "Remove the cause of the error. Workers try again every 10 s.",
             {{"worker", problem.worker}}});
    }
}

void add_unavailable_destination(const Situation& at, Reasons& reasons) {
    for (const auto& problem : at.facts.live.problems_of(at.job())) {
        if (problem.code != "destination_unavailable") continue;
        reasons.push_back(
            {problem.code,
             "A relay's destination, an HTTP endpoint or a resident command of this queue is unavailable. The jobs for it wait, and use no attempts.",
             "Fix the error at the message broker, at the endpoint or in the command. The worker keeps trying.",
             {{"error", problem.message}, {"worker", problem.worker}}});
    }
}

void add_read_only(const Situation& at, Reasons& reasons) {
    if (at.facts.read_only.empty()) return;
    reasons.push_back(
        {"read_only",
         fmt::format(
             "No worker sends heartbeats, and {}. Workers cannot run jobs there.",
             at.facts.read_only),
         "Make the database writable. If this is a standby, ask the primary."});
}

void add_unenforceable_limit(const Situation& at, Reasons& reasons) {
    if (const auto* problem = problem_of_all(at, "limit_unenforceable"))
        reasons.push_back(
            {problem->code,
             "Its workers start no job, as they " + problem->message + ".",
             "",
             {{"worker", problem->worker}}});
}

void add_skipped(const Situation& at, Reasons& reasons) {
    std::set<std::string> names;
    for (const auto& [process, subscription] : at.subscribers) {
        if (std::ranges::count(subscription->undecodable, at.facts.id) > 0)
            names.insert(process->name);
    }
    if (names.empty()) return;
    reasons.push_back(
        {"undecodable",
         "Workers skip the job, because they could not decode it.",
         fmt::format(
             "See their logs and {}. Correct the data or the handler, or run {}.",
             at.command("show", at.facts.id), at.command("delete", at.facts.id)),
         {{"workers", comma_list(names)}}});
}

void add_no_worker(const Situation& at, Reasons& reasons) {
    if (!at.facts.live.available || !at.subscribers.empty()) return;
    if (!at.other_kinds.empty()) return add_unknown_kind(at, reasons);
    std::set<std::string> queues, stopping;
    for (const auto& worker : at.facts.live.workers) {
        for (const auto& subscription : worker.subscriptions) {
            if (subscription.serves(at.job().queue))
                stopping.insert(worker.name);
            else if (!subscription.all_queues)
                queues.insert(subscription.queue);
        }
    }
    const auto similar = similar_name(at.job().queue, queues);
    Reason reason{
        "no_worker", fmt::format("No heartbeat shows a live worker of {}.", at.queue_phrase()),
        fmt::format(
            "Start its workers, for example with {}. If one is running, its log says why it sends "
            "no heartbeats.",
            at.command("work" + at.queue_option() + " --exec CMD")),
        known_facts(
            {{"similar_queue", similar},
             {"queues_with_workers", comma_list(queues)},
             {"stopping", comma_list(stopping)}})};
    if (const auto& errors = at.job().errors;
        !errors.empty() && !errors.back().queue.empty() && errors.back().queue != at.job().queue)
        reason.fix += fmt::format(
            " The job was moved here when it died in queue {}; to bring it back, run {}.",
            errors.back().queue,
            at.command("redrive --from " + shell_word(at.job().queue), at.facts.id));
    if (!stopping.empty()) {
        reason.message = fmt::format("The workers of {} are shutting down.", at.queue_phrase());
        reason.fix = "Start new ones.";
    }
    if (!similar.empty()) {
        reason.message += fmt::format(" Did you mean {}, which has workers?", similar);
        reason.fix += fmt::format(
            " If the name is misspelled, run {}.",
            at.command("move" + at.queue_option() + " --to " + shell_word(similar)));
    }
    reasons.push_back(std::move(reason));
}

void add_unresponsive_workers(const Situation& at, Reasons& reasons) {
    std::set<std::string> names;
    Timestamp latest{};
    for (const auto& [process, subscription] : at.subscribers) {
        if (!process->unresponsive) return;
        names.insert(process->name);
        latest = std::max(latest, process->heartbeat_at);
    }
    if (names.empty()) return;
    reasons.push_back(
        {"workers_unresponsive",
         fmt::format(
             "The workers of {} have sent no heartbeat for {}.", at.queue_phrase(),
             rounded_duration(at.facts.now - latest)),
         "Check whether they have died, are suspended or cannot write to the database.",
         {{"processes", comma_list(names)}}});
}

// Applies if every subscription is either failing or busy.
void add_no_free_worker(const Situation& at, Reasons& reasons) {
    std::size_t workers = 0;
    std::set<std::string> busy, stuck_jobs, pools;
    std::optional<Id> first_stuck;
    std::optional<LiveState::Running> longest;
    Evidence errors;
    for (const auto& [process, subscription] : at.subscribers) {
        if (!subscription->error.empty()) {
            errors.emplace_back("error", process->name + ": " + subscription->error);
            continue;
        }
        if (subscription->busy < subscription->workers) return;
        workers += subscription->workers;
        busy.insert(process->name);
        if (!subscription->worker_pool.empty()) pools.insert(subscription->worker_pool);
        for (const auto& other : process->subscriptions) {
            const bool competes =
                &other == subscription ||
                (!other.worker_pool.empty() && other.worker_pool == subscription->worker_pool);
            if (!competes || other.running.empty()) continue;
            if (!longest || other.running.front().started_at < longest->job.started_at)
                longest = {other.running.front(), process->name};
        }
        for (const auto& running : subscription->running) {
            if (!running.stuck) continue;
            stuck_jobs.insert(rowq::to_string(running.id));
            if (!first_stuck) first_stuck = running.id;
        }
    }
    constexpr std::size_t max_errors = 5;
    errors.resize(std::min(errors.size(), max_errors));
    if (!errors.empty())
        reasons.push_back(
            {"claims_failing",
             fmt::format(
                 "{} of {} fail to claim jobs.", busy.empty() ? "The workers" : "Some workers",
                 at.queue_phrase()),
             fmt::format("Fix their error. {} may show its cause.", at.command("doctor")),
             std::move(errors)});
    if (busy.empty()) return;
    reasons.push_back(
        {"workers_busy",
         fmt::format(
             "{0} of {1} {2} busy{3}.{5}{4}",
             workers == 1 ? "The only worker" : fmt::format("All {} workers", workers),
             at.queue_phrase(), workers == 1 ? "is" : "are",
             first_stuck ? fmt::format(", {} with a stuck job", stuck_jobs.size()) : "",
             longest
                 ? fmt::format(
                       " Job {} has been running on {} for {}.", rowq::to_string(longest->job.id),
                       longest->worker, rounded_duration(at.facts.now - longest->job.started_at))
                 : "",
             pools.empty() ? "" : " The queue shares workers with others, which may go first."),
         fmt::format(
             "{}; see {}.",
             first_stuck
                 ? "Restart the processes with stuck jobs"
                 : "Add workers or, if a handler hangs, restart its process and set a timeout",
             at.command("workers")),
         known_facts(
             {{"processes", comma_list(busy)},
              {"stuck_jobs", comma_list(stuck_jobs)},
              {"worker_pools", comma_list(pools)}}),
         first_stuck});
}

// A heartbeat's filter is SQL from another process, so rowq quotes it but never runs it.
void add_worker_filter(const Situation& at, Reasons& reasons) {
    std::set<std::string> filters;
    for (const auto& subscriber : at.subscribers) {
        const auto& one = *subscriber.subscription;
        const bool has_own_where = !one.where.empty() && one.where != at.facts.table_filter;
        if (one.filter.empty() && !has_own_where) return;
        if (!one.filter.empty()) filters.insert(one.filter);
        if (has_own_where) filters.insert(one.where);
    }
    if (filters.empty()) return;
    Reason reason{
        "worker_filter",
        fmt::format(
            "Every worker of {} has a filter, which may exclude the job.", at.queue_phrase()),
        fmt::format("Compare the filter with the columns in {}.", at.command("show", at.facts.id))};
    for (const auto& filter : filters) reason.evidence.emplace_back("filter", filter);
    reasons.push_back(std::move(reason));
}

void add_row_security(const Situation& at, Reasons& reasons) {
    if (const auto* problem = problem_of_all(at, "row_security"))
        reasons.push_back(
            {problem->code,
             "The job may be hidden from its workers: " + problem->message + ".",
             "Add a policy for that user, or give it BYPASSRLS.",
             {{"worker", problem->worker}}});
}

// A worker's wait begins when it first sees a job that is due.
void add_batch_wait(const Situation& at, Reasons& reasons) {
    if (at.subscribers.empty() || at.job().state != JobState::due) return;
    auto until = Timestamp::max();
    for (const auto& [process, subscription] : at.subscribers) {
        if (subscription->batch_wait.count() == 0) return;
        const auto since = std::max(
            {process->started_at, at.job().due_at.value_or(Timestamp()),
             subscription->outcomes.succeeded_at.value_or(Timestamp())});
        until = std::min(until, since + subscription->batch_wait);
    }
    if (until < at.facts.now) return;
    reasons.push_back(
        {"batch_wait",
         "The queue's workers wait for enough jobs to fill a batch.",
         "Wait, or lower their batch_wait.",
         {{"until", format_timestamp(until) + "Z"}}});
}

// Only the workers know the job's max_attempts, so this cannot tell whether the job is a suspect.
void add_running_suspects(const Situation& at, Reasons& reasons) {
    const auto* problem = problem_of_all(at, "suspect_running");
    if (problem == nullptr || at.job().attempt.value_or(1) == 1) return;
    reasons.push_back(
        {problem->code,
         "Each of its worker processes runs a suspect: a job that may have crashed a process. "
         "If this job is one too, it waits for its turn.",
         "Start more processes. If a suspect hangs, cancel it.",
         {{"worker", problem->worker}}});
}

// That wait is in a process's memory. It begins when the process first sees the job, which is soon after a crash.
void add_crash_backoff(const Situation& at, Reasons& reasons) {
    const auto& runs = at.facts.runs;
    const bool has_crashed = !runs.empty() && runs.front().outcome == RunOutcome::crashed;
    if (!has_crashed && !at.facts.columns.leased_until) return;
    if (at.subscribers.empty() || at.job().attempt.value_or(1) <= suspect_crashes + 1) return;
    Timestamp since = has_crashed ? runs.front().ended_at : Timestamp();
    for (const auto& one : at.subscribers) since = std::max(since, one.process->started_at);
    if (since < at.facts.now - std::chrono::minutes(1)) return;
    reasons.push_back(
        {"backing_off",
         "The job has come back from a crash. From its third on, it waits a few seconds, so that "
         "other jobs get through.",
         "Wait, or cancel the job."});
}

// The jobs ahead explain nothing if no worker takes them either.
void add_unknown_cause(const Situation& at, Reasons& reasons) {
    const Timestamp a_while_ago = at.facts.now - std::chrono::minutes(1);
    const auto is_working = [&](const Subscriber& one) {
        const auto& outcomes = one.subscription->outcomes;
        return one.subscription->busy > 0 || outcomes.succeeded_at > a_while_ago ||
               outcomes.failed_at > a_while_ago;
    };
    const Timestamp due = at.job().due_at.value_or(at.facts.now);
    if (at.subscribers.empty() || due > a_while_ago) return;
    if (at.facts.ahead.value > 0 && std::ranges::any_of(at.subscribers, is_working)) return;
    reasons.push_back(
        {"unknown",
         fmt::format(
             "Cause unknown: the job has been due for {}, although a worker is free.",
             rounded_duration(at.facts.now - due)),
         "Read the workers' logs, and check their clocks, table descriptions and custom SQL."});
}

void add_ready(const Situation& at, Reasons& reasons) {
    if (at.facts.live.available)
        return reasons.push_back(
            {"ready", "The job is due and a worker is free. Nothing was found that holds it back.",
             fmt::format(
                 "If it does not start within the poll interval, run {}.", at.command("doctor"))});
    reasons.push_back(
        {"ready", "The job is due. Nothing was found in the table that holds it back.",
         fmt::format("Check that a worker of {} is running.", at.queue_phrase())});
}

} // namespace rowq::detail::admin
