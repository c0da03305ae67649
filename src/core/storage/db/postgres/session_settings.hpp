// The SQL that configures rowq's PostgreSQL sessions.
#pragma once

#include "core/storage/db/query.hpp"

#include <string>
#include <string_view>
#include <vector>

namespace rowq::detail::db {

// Configures a dedicated session. With `checked`, the server checks every few seconds that the
// client is still connected, so an abandoned statement does not run for hours. That check needs
// PostgreSQL 14 and is not available on every platform. The result is that of select_has_citus().
[[nodiscard]] std::string session_settings(bool checked);

[[nodiscard]] std::string select_has_citus();

// Behind a transaction pooler, rowq changes nothing in the session, which other clients get next.
// This statement runs at the start of each transaction instead, and its settings end with that.
[[nodiscard]] const std::string& transaction_settings();

// Does the work of SET LOCAL, which would cause a warning in an implicit transaction. $1 is the lock
// timeout or '0', and $2 whether to commit asynchronously.
[[nodiscard]] const Query& local_settings_query();

// Statements for the start of a transaction block on a Citus coordinator. They make the data nodes
// use rowq's planner settings, and each later SET LOCAL of the transaction.
[[nodiscard]] const std::vector<std::string>& data_node_settings();

// Statements that restore the planner defaults for the rest of the transaction. They take no
// snapshot, so the handler can still set the isolation level.
[[nodiscard]] std::vector<Query> planner_reset_queries();

// The settings that session_settings() changes.
[[nodiscard]] std::vector<std::string_view> session_setting_names();

// A custom setting that planner_reset_queries() overrides with SET LOCAL. If it has its session
// value again, the handler has ended the transaction, even if it has since begun another.
inline constexpr std::string_view transaction_marker = "rowq.transaction";
inline constexpr std::string_view marker_outside = "none";

} // namespace rowq::detail::db
