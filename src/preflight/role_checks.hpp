// Checks the options of column roles against the columns, in the same way for every database.
#pragma once

#include "preflight/findings.hpp"
#include "sql/catalog.hpp"

namespace rowq::detail::preflight {

// Returns an error for each status value, time format or attempt limit that its column cannot store.
[[nodiscard]] Findings check_role_options(
    const Table& table, const sql::Catalog& catalog, int max_attempts);

// Returns warnings about a description that works, but probably not as intended.
[[nodiscard]] Findings role_warnings(const Table& table, const sql::Catalog& catalog);

} // namespace rowq::detail::preflight
