// Delivers columns as JSON: header columns, and the whole row with row_json.
#pragma once

#include "core/model/table/description.hpp"
#include "core/storage/db/database.hpp"
#include "core/storage/sql/schema/catalog.hpp"

#include <rowq/detail/delivery_state.hpp>

#include <span>

namespace rowq::detail::query {

// Lists the columns that the table delivers as JSON. Runs a query on MariaDB.
[[nodiscard]] JsonColumns find_json_columns(
    db::Database& database, const TableSpec& table, const sql::Catalog& catalog);

// Adds the header columns to `content.headers` and, with row_json, sets `content.payload`.
// `values` starts with the values of `columns.headers` and `columns.row`.
void read_json_columns(const JsonColumns& columns, std::span<const Value> values, Content& content);

} // namespace rowq::detail::query
