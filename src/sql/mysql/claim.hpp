// MySQL and MariaDB: statements that claim jobs, renew leases and ack in bulk.
#pragma once

#include "sql/dialect.hpp"

#include <string_view>

namespace rowq::detail::sql {

constexpr std::string_view mysql_skipping = " FOR UPDATE SKIP LOCKED";

// `from_a_place` lets row lock claims resume after the last row found. This helps MariaDB, which is
// slow to skip locked rows. On MySQL, planning the ranges costs as much as it saves.
void add_mysql_claims(
    Statements& statements, const Dialect& dialect, const Table& table, const Catalog& catalog,
    std::string_view dead_letter, bool from_a_place);

} // namespace rowq::detail::sql
