// Turns the effects that lifecycle/transitions.hpp gives an event into statements. Workers, operators,
// unique pushes, retention and the resolver all get them here.
#pragma once

#include "features/workflow/sql/death_hooks.hpp"
#include "features/workflow/store.hpp"

namespace rowq::detail::workflow {

// What only the cause of an event knows. For the first three, see Promise.
struct EventDetails {
    std::optional<std::string> value = {};
    std::string dead_letter = {};
    std::string value_error = {};
    const sql::DeathHook* death_hook = nullptr; // that of the job's kind
    int attempt = 0;                            // see Death
};

// `job` is as it was before the event. Adds nothing if its state does not allow the event.
void add_event_effects(
    Store& store, lifecycle::Event event, const StoredJob& job, Effects& effects,
    EventDetails details = {});

// The result touches the control tables only for a job that has a marker or a wait mark.
[[nodiscard]] transition::TransitionEffects transition_effects(std::shared_ptr<Store> store);

} // namespace rowq::detail::workflow
