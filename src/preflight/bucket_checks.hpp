// Checks a subscription to a table with buckets. The rules are those of Citus, and also apply on
// plain PostgreSQL, so that development and production behave alike.
#pragma once

#include "preflight/config_checks.hpp"

namespace rowq::detail::preflight {

// Both return nothing for a table without buckets.
[[nodiscard]] Findings check_bucket_options(const Request& request, db::Kind kind);
[[nodiscard]] Findings check_bucket_columns(const Table& table, const sql::Catalog& catalog);

} // namespace rowq::detail::preflight
