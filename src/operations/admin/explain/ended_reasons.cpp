// A job that is missing, has ended, or is no job by its columns.
#include "operations/admin/explain/situation.hpp"

#include <rowq/internal/text.hpp>

#include <fmt/format.h>

#include <algorithm>

namespace rowq::detail::admin {

namespace {

void add_missing(const Situation& at, Reasons& reasons) {
    Reason reason{
        "missing",
        fmt::format(
            "{} has no job with this id. If one was pushed, {}, or its push has not been committed.",
            at.facts.table,
            at.facts.keeps_done_jobs ? "it was deleted or purged"
                                     : "it has finished and left the table, was deleted")};
    add_history_of_missing(at, reason);
    if (!at.facts.row_security.empty()) {
        reason.message = fmt::format(
            "This user sees no job with this id in {}, but {}.", at.facts.table,
            at.facts.row_security);
        reason.fix = "Ask again as the table's owner.";
    }
    reasons.push_back(std::move(reason));
}

void add_kept_result(const Situation& at, Reasons& reasons, const JobResult& result) {
    using enum ResultState;
    const std::string state(to_string(result.state));
    reasons.push_back(
        {result.state == dropped   ? "done"
         : result.state == deleted ? "missing"
                                   : state,
         fmt::format(
             "The job has ended{}, and its result is kept: {}.",
             at.facts.job ? "" : " and left the table", state),
         fmt::format("Read it with {}.", at.command("result", at.facts.id)),
         known_facts({{"result", state}, {"error", result.error}})});
}

std::optional<Reason> cancel_or_expiry(const Situation& at) {
    const auto state = lifecycle::stored_state(
        at.job().state, at.job().last_error.value_or(""), at.facts.has_dead_state);
    if (state == lifecycle::State::cancelled)
        return Reason{"cancelled", "An operator cancelled the job."};
    if (state != lifecycle::State::expired) return std::nullopt;
    return Reason{
        "expired", "The job has expired, because its deadline passed before its next run."};
}

std::string advice_for_dead(const Situation& at) {
    const auto redrive = at.command("redrive", at.facts.id);
    const auto& step = at.facts.last_failed_step;
    std::string advice;
    if (step && step->type == "await")
        advice = fmt::format(
            "A job that it has waited for has failed; see {}. First redrive that job, or take it out of its job group with {}. ",
            at.command("show", at.facts.id), at.command("job-group remove GROUP ID"));
    if (!step || !step->permanent) return advice + "Fix the cause, then run " + redrive + ".";
    return advice +
           fmt::format(
               "A plain redrive replays a failure or a timeout. To try that again, and repeat all later "
               "steps, run {}. If the job has died of something else, fix that and run {}.",
               at.command("redrive --from-step " + shell_word(step->name), at.facts.id), redrive);
}

void add_dead(const Situation& at, Reasons& reasons) {
    const auto* last = at.job().errors.empty() ? nullptr : &at.job().errors.back();
    const auto redrive = at.command("redrive", at.facts.id);
    if (auto reason = cancel_or_expiry(at)) {
        reason->fix = "To run it after all: " + redrive + ".";
        return reasons.push_back(std::move(*reason));
    }
    std::string attempt;
    if (last != nullptr && last->attempt)
        attempt = std::to_string(*last->attempt);
    else if (sql::base_state(at.job().state) == JobState::dead && at.job().attempt)
        attempt = std::to_string(*at.job().attempt);
    constexpr std::size_t max_error_bytes = 400;
    reasons.push_back(
        {"dead",
         fmt::format(
             "The job is dead{}",
             at.job().last_error
                 ? ": " + shortened(error_summary(*at.job().last_error), max_error_bytes)
                 : "; no error was recorded."),
         advice_for_dead(at),
         known_facts(
             {{"error", at.job().last_error.value_or("")},
              {"attempt", attempt},
              {"failed_at", last != nullptr ? last->time : ""},
              {"worker", last != nullptr ? last->worker : ""}})});
}

} // namespace

bool add_absent(const Situation& at, Reasons& reasons) {
    if (at.facts.job) return false;
    if (at.facts.unreadable) {
        add_table_locks(at, reasons);
    } else if (at.facts.has_invalid_id) {
        reasons.push_back(
            {"undecodable", "The row's id is stored as a value that rowq cannot use as an id.",
             "Give the row an id of the column's type, or delete it with SQL."});
    } else if (!at.facts.columns.passes_filter) {
        reasons.push_back(
            {"excluded_by_filter",
             "The row does not meet the `where` of the table's description.",
             "If the row is a job, correct the row or the condition.",
             {{"where", at.facts.table_filter}}});
    } else if (at.facts.result) {
        add_kept_result(at, reasons, *at.facts.result);
    } else if (!add_recorded_ending(at, reasons)) {
        add_missing(at, reasons);
    }
    return true;
}

bool add_finished(const Situation& at, Reasons& reasons) {
    if (at.facts.result) {
        add_kept_result(at, reasons, *at.facts.result);
        return true;
    }
    if (at.job().state == JobState::done) {
        reasons.push_back(cancel_or_expiry(at).value_or(Reason{
            "done", "The job has finished.", "",
            known_facts({{"worker", at.job().worker.value_or("")}})}));
        return true;
    }
    if (sql::base_state(at.job().state) != JobState::dead) return false;
    add_failed_parents(at, reasons);
    if (reasons.empty()) add_dead(at, reasons);
    add_rejections(at, reasons);
    add_recorded_decode_error(at, reasons);
    return true;
}

bool add_excluded(const Situation& at, Reasons& reasons) {
    const auto& status = at.facts.columns.status;
    const std::size_t before = reasons.size();
    if (at.job().state == JobState::other)
        reasons.push_back(
            {"excluded_by_status",
             fmt::format("Workers ignore the row, because its status is {}.", status),
             "Set the status to the pending value, or name this one in the table's description.",
             {{"status", status}}});
    if (at.job().state == JobState::running && !status.empty() &&
        at.heartbeat_of(at.facts.id) == nullptr)
        reasons.push_back(
            {"excluded_by_status",
             fmt::format("The status is {}, and the row has no lease that could expire.", status),
             "Unless another program is running the job, set the status to the pending value.",
             {{"status", status}}});
    if (at.facts.columns.queue_is_null)
        reasons.push_back(
            {"no_queue", "The row's queue is NULL, so no subscription reads it.",
             "Set the row's queue, or give the table's description a `null_queue`."});
    return reasons.size() > before;
}

void add_recorded_decode_error(const Situation& at, Reasons& reasons) {
    if (at.job().errors.empty() || !at.job().errors.back().undecodable) return;
    reasons.push_back(
        {"undecodable",
         "Its last error shows that the job's data does not fit the type that its handler expects.",
         fmt::format(
             "Inspect it with {}, and correct the data or the handler.",
             at.command("show", at.facts.id)),
         {{"error", at.job().last_error.value_or("")}}});
}

} // namespace rowq::detail::admin
