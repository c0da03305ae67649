// Runs the queries of Admin::explain() on the job table.
#pragma once

#include "admin/checked_table.hpp"
#include "query/bind.hpp"

#include <array>
#include <utility>

namespace rowq::detail::admin {

// Like query::fetch(), but gives up if a migration locks the table in the middle of the call.
[[nodiscard]] inline db::Result fetch_unless_locked(
    db::Database& database, const sql::Statement& statement, const query::Inputs& inputs) {
    return std::move(
        read_unless_locked(database, std::array{query::bind(statement, inputs)}).front());
}

} // namespace rowq::detail::admin
