// The statements on single promises: results, events, signals and the rows of job groups.
#pragma once

#include "features/workflow/sql/workflow.hpp"

namespace rowq::detail::sql {

[[nodiscard]] Statement select_promises(
    const WorkflowSql& w, NameList owners, bool with_values, PromiseLock lock = {});
[[nodiscard]] Statement select_promise(const WorkflowSql& w, const Promise& key);
[[nodiscard]] Statement select_first_promise(
    const WorkflowSql& w, const std::string& owner); // by ordinal
[[nodiscard]] Statement select_any_promise(const WorkflowSql& w, const std::string& owner);
[[nodiscard]] Statement last_ordinal(const WorkflowSql& w, const std::string& owner);
[[nodiscard]] Statement promises_to_check(const WorkflowSql& w, Timestamp now, std::size_t limit);
// Writes the state, value and times, if the row still has the state `expected`.
[[nodiscard]] Statement change_state(
    const WorkflowSql& w, const Promise& promise, ResultState expected);
// Changes only the rows whose check_at is not after `now`.
[[nodiscard]] Statement postpone_promises(
    const WorkflowSql& w, NameList owners, Timestamp now, Timestamp check_at);
// Does nothing if the row has changed since it was read.
[[nodiscard]] Statement remove_promise(const WorkflowSql& w, const Promise& promise);

} // namespace rowq::detail::sql
