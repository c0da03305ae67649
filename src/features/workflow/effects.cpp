#include "features/workflow/effects.hpp"

#include "features/control/shared_state.hpp"
#include "features/workflow/death_hooks.hpp"
#include "features/workflow/sql/job_groups.hpp"
#include "features/workflow/sql/waits.hpp"
#include "features/workflow/wakeups.hpp"

#include <algorithm>

namespace rowq::detail::workflow {

namespace {

// The error of a job's result, for the events that always have the same one.
std::optional<std::string> fixed_error(const lifecycle::Transition& transition) {
    using enum lifecycle::Event;
    switch (transition.event) {
    case drop: return "its handler has dropped it";
    case remove: return "an operator has deleted it";
    case replace:
    case replace_member: return "a unique push has replaced it";
    default: break;
    }
    const auto reserved = lifecycle::reserved_error(transition.to.value());
    return reserved.empty() ? std::nullopt : std::optional(std::string(reserved));
}

void add_result(
    Store& store, const lifecycle::Transition& transition, const StoredJob& job,
    EventDetails details, Effects& effects) {
    const auto& sql = store.statements();
    const auto now = store.now();
    const auto keep = job.marker.keep_result.value();
    const auto state = transition.effects.result.value();
    const bool is_revived = state == ResultState::pending;
    if (auto error = fixed_error(transition)) details.value = std::move(error);
    const Promise result{
        .owner = owner::of(owner::job, rowq::to_string(job.id)),
        .state = state,
        .value = std::move(details.value),
        .changed_at = now,
        .keep = keep,
        .check_at = now + (is_revived ? default_keep_result : keep),
        .queue = is_revived ? "" : job.queue, // a redrive also applies in a dead-letter queue
        .dead_letter = std::move(details.dead_letter),
        .value_error = std::move(details.value_error),
        .incarnation = job.incarnation};
    effects.push_back(Store::insert(sql.resolve_promises, result));
    wake_waiters(store, result.owner, effects);
    const auto& group = job.marker.job_group;
    if (group.empty()) return;
    wake_waiters(store, owner::of(owner::job_group, group), effects);
    if (transition.effects.leaves_job_group)
        effects.push_back(store.bound(
            sql::leave_job_group(sql, {.owner = result.owner, .job_group = group}, now)));
}

// A user who cannot see the control tables changes jobs as plain SQL does, and the sweep notices.
bool can_open(Store& store, const transition::InspectSchema& inspect) try {
    store.statements(inspect);
    store.confirm_time(inspect);
    return true;
} catch (const Error& error) {
    if (!control::is_unavailable(error)) throw;
    return false;
}

} // namespace

void add_event_effects(
    Store& store, lifecycle::Event event, const StoredJob& job, Effects& effects,
    EventDetails details) {
    const auto* transition = lifecycle::find(job.state, event);
    if (transition == nullptr) return;
    const auto& sql = store.statements();
    const auto& wanted = transition->effects;
    const auto key = rowq::to_string(job.id);
    if (wanted.pushes_death_hook && details.death_hook != nullptr && !is_death_hook(job.headers)) {
        const Death death{
            job.id,          job.kind,
            job.queue,       wanted.result.value(),
            details.attempt, fixed_error(*transition).value_or(details.value.value_or(""))};
        effects.push_back(push_death_hook(store, *details.death_hook, death, job.headers));
    }
    if (wanted.result && job.marker.keep_result)
        add_result(store, *transition, job, std::move(details), effects);
    if (wanted.ends_waits)
        effects.push_back(store.bound(sql::end_waits(sql, key, store.now() + recheck_interval)));
    if (wanted.rechecks_waits && (job.has_wait_mark || transition->to == lifecycle::State::waiting))
        recheck_job(store, key, effects);
    if (wanted.lifts_deadline && job.marker.expires_at)
        effects.push_back(store.lift_deadline(key, job.incarnation));
    if (event == lifecycle::Event::redrive && job.marker.has_journal)
        effects.push_back(store.forget_first_due(key, job.incarnation));
}

transition::TransitionEffects transition_effects(std::shared_ptr<Store> store) {
    return [store = std::move(store)](
               lifecycle::Event event, std::span<const StoredJob> jobs,
               const transition::InspectSchema& inspect) {
        Effects effects;
        for (const auto& job : jobs) {
            if (job.marker.is_empty() && !job.has_wait_mark) continue;
            if (!can_open(*store, inspect)) break;
            add_event_effects(*store, event, job, effects);
        }
        // Only consecutive inserts into one table are merged. Other statements may rely on them.
        std::ranges::stable_sort(
            effects, std::greater(), [](const auto& one) { return one.inserts.get(); });
        return effects;
    };
}

} // namespace rowq::detail::workflow
