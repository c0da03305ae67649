// Builds the Queue of a subscription before its first claim.
#pragma once

#include "core/engine/claim/queue.hpp"
#include "core/engine/preflight/config_checks.hpp"
#include "core/storage/sql/dialect.hpp"

namespace rowq::detail::claim {

struct Opened {
    Queue queue;
    preflight::Findings warnings;
};

// Records the precision of the lease and due_at columns, which must be in `catalog`.
void apply_time_precision(
    const sql::Dialect& dialect, const sql::Catalog& catalog, TableSpec& table);

// Copies the subscription's options that affect the startup checks into `request.table`.
void apply_options(const sql::Dialect& dialect, preflight::Request& request);

struct Planned {
    TableSpec table; // the description that the statements were generated from
    sql::QueuePlan plan;
};

// Generates the statements for a request that has passed StartupChecks::check_table().
[[nodiscard]] Planned plan_queue(
    db::Database& database, const sql::Dialect& dialect, const preflight::Request& request,
    const sql::Catalog& catalog);

// Generates the statements and runs the startup checks. Throws one Error for all errors found.
[[nodiscard]] Opened open_queue(
    db::Database& database, const Clock& clock, const sql::Dialect& dialect,
    preflight::Request request);

} // namespace rowq::detail::claim
