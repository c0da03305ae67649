// What the control tables say about a table's workers and pauses at one moment.
#pragma once

#include "admin/source.hpp"
#include "control/shared_state.hpp"

#include <map>
#include <vector>

namespace rowq::detail::admin {

struct LiveState {
    // False if the control tables are missing, outdated or unreadable. The rest is then empty.
    bool available = false;
    std::vector<WorkerInfo> workers;
    std::vector<Pause> pauses;
    std::vector<Id> cancel_requests; // jobs that are to be cancelled or deleted once they are free

    struct Running {
        RunningJob job;
        std::string worker; // "host:pid"
    };
    // The running jobs of all `workers`. A job appears about 1 s after it starts. It disappears
    // about 1 s after it ends, or 5 s after its process has died.
    std::map<Id, Running> running;

    // The pause that applies to a queue, or null.
    [[nodiscard]] const Pause* pause_of(std::string_view queue) const noexcept;
};

[[nodiscard]] LiveState read_live_state(const Target& target);

// Like LiveState::pauses, but does not need the job table.
[[nodiscard]] std::vector<Pause> read_pauses(db::Database& database, const Table& table);

// Throws `schema` with a hint if the control tables cannot be used; see SharedState::require().
[[nodiscard]] control::SharedState require_shared_state(
    db::Database& database, const Table& table, std::string_view feature);

} // namespace rowq::detail::admin
