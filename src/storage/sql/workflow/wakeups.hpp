// The rows and statements of rowq_wakeups; see workflow/wakeups.hpp.
#pragma once

#include "storage/sql/workflow/workflow.hpp"

namespace rowq::detail::sql {

struct Wakeup {
    std::int64_t due_us = 0;
    std::string id = {};
    std::vector<std::string> subjects = {};
};

// The parameters of WorkflowSql::add_wakeup.
[[nodiscard]] db::Parameters wakeup_values(const Wakeup& wakeup);
[[nodiscard]] std::vector<Wakeup> read_wakeups(const db::Result& rows);

// Selects and locks the first wake-ups that are due, and skips those that another process has locked.
[[nodiscard]] Statement lock_due_wakeups(const WorkflowSql& w, Timestamp now, std::size_t limit);
[[nodiscard]] Statement remove_wakeup(const WorkflowSql& w, const Wakeup& wakeup);

// Selects one row: the earliest due_us of a wake-up, the earliest check_us of a wait, the version of an
// active wait, the position of the sweep, and the server's time. Each is NULL if there is none.
[[nodiscard]] Statement select_agenda(const WorkflowSql& w);
// Selects the earliest check_us of a promise, if there is one.
[[nodiscard]] Statement select_next_promise_check(const WorkflowSql& w);
// The sweep keeps its position in a row that is never due. This changes one row, provided that the
// position is still `from`.
[[nodiscard]] Statement move_sweep(
    const WorkflowSql& w, const std::optional<std::string>& from, const std::string& to);

} // namespace rowq::detail::sql
