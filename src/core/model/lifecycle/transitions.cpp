#include "core/model/lifecycle/transitions.hpp"

#include "core/foundation/base/never_destroyed.hpp"

#include <algorithm>
#include <array>

namespace rowq::detail::lifecycle {

namespace {

std::vector<Transition> make_transitions() {
    using enum State;
    using E = Event;
    using R = ResultState;
    const std::vector queued{due, deferred, scheduled, retrying, waiting};
    const std::vector unfinished{due, deferred, scheduled, retrying, waiting, running, other};
    const std::vector failed{dead, cancelled, expired, failed_by_dependency};
    const Effects deletion{.result = R::deleted, .rechecks_waits = true};
    const Effects redrive{.result = R::pending, .rechecks_waits = true, .lifts_deadline = true};
    // clang-format off
    return {
        {E::become_due,  {scheduled, retrying}, due},
        {E::promote,     {deferred},            due},
        {E::claim,       {due},                 running},

        {E::ack,         {running}, done,      {.result = R::done}},
        {E::drop,        {running}, done,      {.result = R::dropped}},
        {E::retry,       {running}, due},
        {E::retry_later, {running}, retrying},
        {E::snooze,      {running}, scheduled},
        {E::release,     {running}, due},
        // The awaited promise may be resolved at the same moment, by a transaction that sees no wait.
        {E::wait,        {running}, waiting,   {.ends_waits = true, .rechecks_waits = true}},
        // A dead letter must not expire in its new queue.
        {E::die,         {running}, dead,      {.result = R::dead, .lifts_deadline = true, .pushes_death_hook = true}},

        {E::wake,        {waiting}, due,       {.ends_waits = true}},
        // The parent may change again before these two commit.
        {E::dependency_failed,  {waiting}, failed_by_dependency,
            {.result = R::dead, .rechecks_waits = true, .pushes_death_hook = true}},
        {E::dependency_revived, {failed_by_dependency}, waiting, {.result = R::pending, .rechecks_waits = true}},
        // Only until the job finishes a step or begins a wait. A `running` job has been claimed, but its run has not begun.
        {E::expire, {due, deferred, scheduled, retrying, waiting, running}, expired,
            {.result = R::expired, .rechecks_waits = true, .pushes_death_hook = true}},

        {E::retry_now,   {scheduled, retrying}, due},
        {E::move,        queued,     std::nullopt},
        {E::cancel,      unfinished, cancelled, {.result = R::cancelled, .rechecks_waits = true}},
        // A job that was cancelled or expired during a wait keeps its waits, and returns to `waiting`.
        {E::redrive,     {dead, cancelled, expired}, due,     redrive},
        {E::redrive,     {failed_by_dependency},     waiting, redrive},

        {E::remove,         unfinished, deleted, deletion},
        {E::replace,        queued,     deleted, deletion},
        {E::replace_member, queued,     deleted,
            {.result = R::deleted, .rechecks_waits = true, .leaves_job_group = true}},
        {E::absorb,         {deferred}, std::nullopt, {.lifts_deadline = true}},
        // Deleting a job that has ended does not change its result.
        {E::remove,      failed,     deleted, {.rechecks_waits = true}},
        {E::prune,       failed,     deleted, {.rechecks_waits = true}},
        {E::remove,      {done},     deleted},
        {E::prune,       {done},     deleted},
    };
    // clang-format on
}

} // namespace

std::span<const Transition> transitions() {
    static const auto& all = never_destroyed<std::vector<Transition>>(make_transitions());
    return all;
}

const Transition* find(State state, Event event) {
    for (const auto& one : transitions()) {
        if (one.event == event && std::ranges::count(one.from, state) > 0) return &one;
    }
    return nullptr;
}

std::vector<JobState> unclaimed_states_for(Event event) {
    std::vector<JobState> states;
    for (const JobState state : counted_states) {
        if (state != JobState::running && allows(state_of(state), event)) states.push_back(state);
    }
    return states;
}

bool has_effects(Event event, std::optional<JobState> state) {
    return std::ranges::any_of(transitions(), [&](const Transition& one) {
        return one.event == event && one.effects != Effects() &&
               (!state || std::ranges::count(one.from, state, shown_as) > 0);
    });
}

std::optional<RunOutcome> recorded_as(Event event) noexcept {
    switch (event) {
    case Event::ack: return RunOutcome::succeeded;
    case Event::drop: return RunOutcome::dropped;
    case Event::retry:
    case Event::retry_later: return RunOutcome::failed;
    case Event::snooze: return RunOutcome::snoozed;
    case Event::release: return RunOutcome::interrupted;
    case Event::wait: return RunOutcome::suspended;
    case Event::die:
    case Event::dependency_failed: return RunOutcome::dead;
    case Event::expire: return RunOutcome::expired;
    case Event::retry_now: return RunOutcome::retried;
    case Event::move: return RunOutcome::moved;
    case Event::cancel: return RunOutcome::cancelled;
    case Event::remove: return RunOutcome::deleted;
    case Event::redrive: return RunOutcome::redriven;
    default: return std::nullopt;
    }
}

ResultState result_of(State state) noexcept {
    switch (state) {
    case State::done: return ResultState::done;
    case State::dead:
    case State::failed_by_dependency: return ResultState::dead;
    case State::cancelled: return ResultState::cancelled;
    case State::expired: return ResultState::expired;
    case State::deleted: return ResultState::deleted;
    default: return ResultState::pending;
    }
}

std::string_view name_of(State state) noexcept {
    if (state == State::failed_by_dependency) return "failed_by_dependency";
    return state == State::deleted ? "deleted" : rowq::to_string(static_cast<JobState>(state));
}

std::string_view name_of(Event event) noexcept {
    constexpr std::array names{
        "become_due",
        "promote",
        "claim",
        "ack",
        "drop",
        "retry",
        "retry_later",
        "snooze",
        "release",
        "wait",
        "die",
        "wake",
        "dependency_failed",
        "dependency_revived",
        "expire",
        "retry_now",
        "move",
        "cancel",
        "remove",
        "redrive",
        "replace",
        "replace_member",
        "absorb",
        "prune"};
    static_assert(names.size() == static_cast<std::size_t>(Event::prune) + 1);
    return names[static_cast<std::size_t>(event)];
}

} // namespace rowq::detail::lifecycle

namespace rowq {

// The history stores these names, so they must never change.
constexpr std::array<std::string_view, 15> run_outcome_names{
    "succeeded", "dropped", "failed",    "dead",    "crashed",  "lost",    "interrupted", "snoozed",
    "suspended", "expired", "cancelled", "deleted", "redriven", "retried", "moved"};
static_assert(run_outcome_names.size() == static_cast<std::size_t>(RunOutcome::moved) + 1);

std::string_view to_string(RunOutcome outcome) noexcept {
    return run_outcome_names[static_cast<std::size_t>(outcome)];
}

std::optional<RunOutcome> parse_run_outcome(std::string_view name) noexcept {
    const auto* found = std::ranges::find(run_outcome_names, name);
    if (found == run_outcome_names.end()) return std::nullopt;
    return static_cast<RunOutcome>(found - run_outcome_names.begin());
}

} // namespace rowq
