// The rows and statements of rowq_wakeups and rowq_sweeps; see workflow/wakeups.hpp.
#pragma once

#include "features/workflow/sql/workflow.hpp"

namespace rowq::detail::sql {

struct Wakeup {
    std::int64_t due_us = 0;
    std::string id = {};
    std::vector<std::string> subjects = {};
};

struct SweepPosition {
    std::int64_t swept_us = 0;
    std::int64_t next_version = INT64_MAX; // of the first wait of the next page
};

// The parameters of WorkflowSql::add_wakeup.
[[nodiscard]] db::Parameters wakeup_values(const Wakeup& wakeup);
[[nodiscard]] std::vector<Wakeup> read_wakeups(const db::Result& rows);

// Selects and locks the first wake-ups that are due, and skips those that another process has locked.
[[nodiscard]] Statement lock_due_wakeups(const WorkflowSql& w, Timestamp now, std::size_t limit);
[[nodiscard]] Statement remove_wakeup(const WorkflowSql& w, const Wakeup& wakeup);

// Selects one row: the earliest due_us of a wake-up, the earliest check_us of a wait, the version of an
// active wait, the server's time, and the SweepPosition. Each is NULL if there is none.
[[nodiscard]] Statement select_agenda(const WorkflowSql& w);
// Selects the earliest check_us of a promise, if there is one.
[[nodiscard]] Statement select_next_promise_check(const WorkflowSql& w);
// Changes one row, provided that the position is still `from`.
[[nodiscard]] Statement move_sweep(
    const WorkflowSql& w, const std::optional<SweepPosition>& from, const SweepPosition& to);

} // namespace rowq::detail::sql
