// PostgreSQL: a trigger that sends NOTIFY for jobs inserted with plain SQL.
#pragma once

#include "core/storage/sql/dialect.hpp"

#include <string>
#include <string_view>

namespace rowq::detail::sql {

// An expression for the notification channel of a table, given the SQL of its name as text.
[[nodiscard]] std::string postgres_channel(const std::string& name);

// Returns the trigger's DDL, which is idempotent and safe to run concurrently. The table must have
// a column named `queue`.
[[nodiscard]] std::string postgres_notify_trigger_ddl(
    const Dialect& dialect, std::string_view table);

} // namespace rowq::detail::sql
