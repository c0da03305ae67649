// What the job itself waits for: a time, a unique key, other jobs or an event.
#include "core/foundation/base/value_conversions.hpp"
#include "operations/admin/explain/situation.hpp"

#include <rowq/internal/text.hpp>

#include <fmt/format.h>

#include <algorithm>

namespace rowq::detail::admin {

namespace {

constexpr std::size_t max_named_waits = 5;

// Converts the text of an id to the type of another id from the same table.
Id id_like(const Id& example, const std::string& text) {
    const auto number = parse_number<std::int64_t>(text);
    return number && example.is_integer() ? Id(*number) : Id(text);
}

void add_group_wait(const Situation& at, Reasons& reasons, const JobGroupStatus& group) {
    const auto name = shell_operand(group.name);
    reasons.push_back(
        {"waiting_for_job_group",
         fmt::format(
             "The job waits for job group {}, which {}has {} pending member{}.", group.name,
             group.closed ? "" : "is still open and ", group.pending,
             group.pending == 1 ? "" : "s"),
         group.closed
             ? fmt::format("Wait, or see {}.", at.command("job-group show " + name))
             : fmt::format(
                   "Once it has all its members, run {}.", at.command("job-group close " + name)),
         {{"job group", group.name},
          {"state", std::string(job_group_state(group))},
          {"pending", std::to_string(group.pending)},
          {"done", std::to_string(group.done)},
          {"failed", std::to_string(group.failed)}}});
}

void add_wait(const Situation& at, Reasons& reasons, const JobWait& wait) {
    const WorkflowNode& target = wait.target;
    if (target.job_group) return add_group_wait(at, reasons, *target.job_group);
    if (target.type == WorkflowNode::Type::job)
        return reasons.push_back(
            {"waiting_for_job",
             fmt::format("The job waits for job {}, which is {}.", target.name, target.state),
             fmt::format(
                 "See {}. If jobs wait for each other, {} shows the cycle.",
                 at.command("explain", target.name), at.command("doctor")),
             known_facts({{"job", target.name}, {"state", target.state}, {"kind", target.kind}}),
             id_like(at.facts.id, target.name)});
    const auto until = wait.deadline ? time_in_seconds(*wait.deadline) : "";
    const auto period = wait.deadline
                            ? "for another " + rounded_duration(*wait.deadline - at.facts.now)
                            : "without a timeout";
    if (target.type == WorkflowNode::Type::sleep)
        return reasons.push_back(
            {"sleeping", fmt::format("The job sleeps {}, in its step {}.", period, target.name),
             "Wait, or end the sleep with rowq retry and the job's id.",
             known_facts({{"sleep", target.name}, {"until", until}})});
    if (target.type == WorkflowNode::Type::signal)
        return reasons.push_back(
            {"waiting_for_signal",
             fmt::format("The job waits for the signal {}, {}.", target.name, period),
             fmt::format(
                 "Wait, or send it with {}.",
                 at.command(
                     "signal " + shell_word(rowq::to_string(at.facts.id)) + " " +
                     shell_operand(target.name))),
             known_facts({{"signal", target.name}, {"until", until}})});
    reasons.push_back(
        {"waiting_for_event",
         fmt::format("The job waits for the event {}, {}.", target.name, period),
         fmt::format(
             "Wait, or send it with {}.", at.command("event " + shell_operand(target.name))),
         known_facts({{"event", target.name}, {"until", until}})});
}

} // namespace

void add_missed_deadline(const Situation& at, Reasons& reasons) {
    if (!at.facts.missed_deadline) return;
    reasons.push_back(
        {"past_deadline",
         "The job's deadline has passed, so a worker will expire it instead of starting it.",
         fmt::format(
             "To run it after all, use {} once it has expired.",
             at.command("redrive", at.facts.id)),
         {{"deadline", time_in_seconds(*at.facts.missed_deadline)}}});
}

void add_waits(const Situation& at, Reasons& reasons) {
    if (at.job().state != JobState::waiting) return;
    if (!at.facts.waits)
        return reasons.push_back(
            {"waiting",
             "The job is waiting, but rowq_waits and rowq_promises cannot be read to say for what.",
             fmt::format("Grant access to them, or run {}.", at.command("migrate"))});
    const auto& waits = *at.facts.waits;
    if (waits.empty())
        return reasons.push_back(
            {"waiting_for_nothing",
             "The job is marked as waiting, but no wait is stored, so nothing will wake it.",
             fmt::format(
                 "Restore rowq_waits, set its due time with SQL, or run {}.",
                 at.command("cancel", at.facts.id))});
    auto open = static_cast<std::size_t>(std::ranges::count(waits, false, &JobWait::ended));
    if (waits.back().ended && waits.back().suffices) open = 0;
    for (std::size_t i = 0; i < std::min(open, max_named_waits); ++i) {
        add_wait(at, reasons, waits[i]);
        if (waits[i].suffices && open > 1) reasons.back().message += " That alone would wake it.";
    }
    if (open > max_named_waits)
        reasons.back().evidence.emplace_back("more_waits", std::to_string(open - max_named_waits));
    if (open > 0) return;
    const auto failed = std::ranges::find(waits, true, &JobWait::failed);
    const auto& target = (failed == waits.end() ? waits.back() : *failed).target;
    reasons.push_back(
        {"waiting_for_worker",
         "The job's wait has ended, and a worker of its table has yet to notice.",
         "If this lasts, start a worker and read its log.",
         {{std::string(to_string(target.type)), target.name}, {"state", target.state}}});
}

void add_failed_parents(const Situation& at, Reasons& reasons) {
    if (!at.facts.died_with_parent || !at.facts.waits) return;
    for (const auto& wait : *at.facts.waits) {
        if (!wait.failed || reasons.size() == max_named_waits) continue;
        const WorkflowNode& parent = wait.target;
        const bool is_job = parent.type == WorkflowNode::Type::job;
        Reason reason{
            "parent_failed",
            fmt::format(
                "The job is dead, because its parent, {} {}, {} {}.", to_string(parent.type),
                parent.name, parent.state == "failed" ? "has" : "is", parent.state),
            "That parent cannot succeed any more: push both again.",
            {{is_job ? "parent" : "job group", parent.name}, {"state", parent.state}}};
        if (is_job) reason.blocking_job = id_like(at.facts.id, parent.name);
        if (is_job &&
            (parent.state == "dead" || parent.state == "cancelled" || parent.state == "expired"))
            reason.fix = fmt::format(
                "Find the cause with {}. Unless that job has been deleted, {} revives this one too.",
                at.command("explain", parent.name), at.command("redrive", parent.name));
        else if (parent.state == "failed")
            reason.fix = fmt::format(
                "Find the failed members with {}. Redriving them revives this job too, and so does {}.",
                at.command("job-group show " + shell_operand(parent.name)),
                at.command("job-group remove " + shell_operand(parent.name) + " ID"));
        reasons.push_back(std::move(reason));
    }
}

void add_delay(const Situation& at, Reasons& reasons) {
    if (const auto& holder = at.facts.awaited_job; at.facts.awaited_key)
        reasons.push_back(
            {"deferred",
             holder ? fmt::format(
                          "The job waits until job {}, which has the same unique key, has ended.",
                          rowq::to_string(*holder))
                    : "The job's unique key is free, and a worker of its queue has yet to notice.",
             holder ? fmt::format("Wait, or end that job with {}.", at.command("cancel", *holder))
                    : "Wait.",
             {{"unique_key", *at.facts.awaited_key}},
             holder});
    if (sql::base_state(at.job().state) != JobState::scheduled) return;
    const auto due = at.job().due_at.value_or(at.facts.now);
    if (due < at.facts.now - std::chrono::seconds(1))
        return reasons.push_back(
            {"invalid_time",
             "The job's due time has passed, but is stored as text that sorts after the present.",
             "Store times as YYYY-MM-DD HH:MM:SS in UTC, without a T or an offset.",
             {{"due_at", time_in_seconds(due)}}});
    const auto when =
        fmt::format("in {}, at {}", rounded_duration(due - at.facts.now), time_in_seconds(due));
    auto fix = fmt::format("Wait, or run it now with {}.", at.command("retry", at.facts.id));
    const auto& attempt = at.job().attempt;
    // The retry of a step shows only in the state.
    if (at.job().state != JobState::retrying && (attempt ? *attempt <= 1 : !at.job().last_error))
        return reasons.push_back(
            {"not_due",
             "The job is due " + when + ".",
             std::move(fix),
             {{"due_at", time_in_seconds(due)}}});
    reasons.push_back(
        {"backing_off",
         "The job is backing off after a failed attempt, and is due again " + when + ".",
         std::move(fix),
         known_facts(
             {{"due_at", time_in_seconds(due)},
              {"next_attempt", attempt ? std::to_string(*attempt) : ""},
              {"error", at.job().last_error.value_or("")}})});
    add_recorded_decode_error(at, reasons);
}

} // namespace rowq::detail::admin
