#include "admin/live_state.hpp"

#include <algorithm>

namespace rowq::detail::admin {

const Pause* LiveState::pause_of(std::string_view queue) const noexcept {
    const auto found = std::ranges::find_if(
        pauses, [&](const Pause& pause) { return !pause.queue || *pause.queue == queue; });
    return found == pauses.end() ? nullptr : &*found;
}

LiveState read_live_state(const Target& target) try {
    control::SharedState shared(
        target.database, target.table.name(), target.database.lock_limits(default_lock_timeout));
    if (shared.locate() != control::TableAccess::readable) return {};
    auto directives = shared.directives();
    LiveState live{true, shared.workers(), std::move(directives.pauses), {}, {}};
    for (const auto& request : directives.requests) {
        if (auto id = canonical_id(target, request.job))
            live.cancel_requests.push_back(std::move(*id));
    }
    for (const auto& worker : live.workers) {
        for (const auto& subscription : worker.subscriptions) {
            for (const auto& job : subscription.running) live.running[job.id] = {job, worker.name};
        }
    }
    return live;
} catch (const Error& error) {
    if (control::is_unavailable(error)) return {};
    throw;
}

std::vector<Pause> read_pauses(db::Database& database, const Table& table) try {
    return require_shared_state(database, table, "").directives().pauses;
} catch (const Error& error) {
    if (control::is_unavailable(error)) return {};
    throw;
}

control::SharedState require_shared_state(
    db::Database& database, const Table& table, std::string_view feature) {
    control::SharedState shared(database, table.name(), database.lock_limits(default_lock_timeout));
    shared.require(feature);
    return shared;
}

} // namespace rowq::detail::admin
