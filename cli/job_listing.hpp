// What `rowq ls` and `rowq show` have in common.
#pragma once

#include "admin/stats_and_list.hpp"

#include <nlohmann/json_fwd.hpp>

#include <string>

namespace rowq::cli {

// Returns the table to read: `table` itself, unless `dead_letter` names a dead-letter table.
// Throws Error `schema` if the description does not fit `table`.
[[nodiscard]] detail::Table table_to_list(
    detail::db::Database& database, const detail::Table& table, const std::string& dead_letter);

// The job's id, queue and state and, if known, its attempt, due time, worker and last error.
[[nodiscard]] nlohmann::json summary_json(const detail::admin::ListedRow& row);

} // namespace rowq::cli
