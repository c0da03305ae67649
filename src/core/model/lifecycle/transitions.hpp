// The life cycle of a job: which event may happen in which state, and what must commit with it.
//
// Workers, operators, unique pushes, retention and the resolver all change jobs. If each decided for
// itself what else has to change, two paths to the same state would sooner or later disagree. So they
// only name the event, and this table gives the rest. It does no I/O.
//
// lifecycle/encoding.hpp says how a row stores its state. The diagram in docs/explanations/life-cycle.md
// and the test of all pairs are generated from this table.
#pragma once

#include <rowq/history.hpp>
#include <rowq/job_info.hpp>
#include <rowq/workflow.hpp>

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

namespace rowq::detail::lifecycle {

// The values of JobState, in the same order, and two that operators do not see.
enum class State : std::uint8_t {
    due,
    deferred,
    scheduled,
    retrying,
    waiting,
    running,
    done,
    dead,
    cancelled,
    expired,
    other,
    failed_by_dependency, // shown as dead, but revived when its parent is
    deleted,              // the row is gone
};

enum class Event : std::uint8_t {
    become_due, // its due time arrives
    promote,    // its unique key has become free
    claim,
    // A worker's settlement.
    ack,
    drop,
    retry,
    retry_later,
    snooze,
    release,
    wait,
    die,
    // The resolver's decisions. A worker also expires a job that it was about to start.
    wake,
    dependency_failed,
    dependency_revived,
    expire,
    // An operator's actions.
    retry_now,
    move,
    cancel,
    remove,
    redrive,
    // A unique push deletes the job. For replace_member, the new job is in the same job group.
    replace,
    replace_member,
    absorb, // it stands in for a `follow` push that has no deadline
    prune,  // retention or a purge deletes it
};

// What changes outside the job's row, in the same transaction. A unique key is in the row; see has_ended().
struct Effects {
    // The new state of the job's promise, if it keeps a result. Its waiters get a wake-up.
    std::optional<ResultState> result = {};
    bool ends_waits = false;
    bool rechecks_waits = false; // the job gets a wake-up, if it waits or has ended while waiting
    bool leaves_job_group = false;
    bool lifts_deadline = false;
    bool pushes_death_hook = false; // if the job's kind has one

    bool operator==(const Effects&) const = default;
};

struct Transition {
    Event event;
    std::vector<State> from;
    // Empty if the state stays. A job that becomes `due` is `deferred` until it has its unique key.
    std::optional<State> to;
    Effects effects = {};
};

[[nodiscard]] std::span<const Transition> transitions();

// Null if the event cannot happen in this state.
[[nodiscard]] const Transition* find(State state, Event event);
[[nodiscard]] inline bool allows(State state, Event event) { return find(state, event) != nullptr; }

// The states in which the event can be applied to a row directly, because no worker holds the job.
[[nodiscard]] std::vector<JobState> unclaimed_states_for(Event event);
// Whether the event has effects in this state or, without one, in any.
[[nodiscard]] bool has_effects(Event event, std::optional<JobState> state = {});

// The outcome of the record that the event adds to the history, whatever the job's state. Empty if it adds none.
[[nodiscard]] std::optional<RunOutcome> recorded_as(Event event) noexcept;

// A job that has ended gives up its unique key, and does not run again by itself.
[[nodiscard]] constexpr bool has_ended(State state) noexcept {
    return state >= State::done && state != State::other;
}
// What the promise of a job in this state says, if no event is known that led there.
[[nodiscard]] ResultState result_of(State state) noexcept;

[[nodiscard]] constexpr State state_of(JobState shown) noexcept {
    static_assert(static_cast<int>(State::other) == static_cast<int>(JobState::other));
    return static_cast<State>(shown);
}
// Empty for a deleted job.
[[nodiscard]] constexpr std::optional<JobState> shown_as(State state) noexcept {
    if (state == State::deleted) return std::nullopt;
    return state == State::failed_by_dependency ? JobState::dead : static_cast<JobState>(state);
}

[[nodiscard]] std::string_view name_of(State state) noexcept;
[[nodiscard]] std::string_view name_of(Event event) noexcept;

} // namespace rowq::detail::lifecycle
