// The standard table that `rowq init` creates, and its DDL for each database.
#pragma once

#include "core/storage/db/database_kind.hpp"
#include "core/storage/sql/dialect.hpp"

#include <string>
#include <string_view>

namespace rowq::detail::sql {

// Options for the standard table that `rowq init` creates.
struct InitOptions {
    std::string table = "rowq_jobs";
    ClaimStrategy strategy = ClaimStrategy::lease;
    std::string lock_key = {};            // advisory strategy only; empty: the default
    bool notify_trigger = false;          // add a NOTIFY trigger, if the database has notifications
    bool done_jobs = false;               // add processed_at, so that finished jobs stay
    bool binary_payload = false;          // the payload column takes any bytes
    std::vector<Role> omitted_roles = {}; // see with_existing_columns()
    std::optional<Ordering> order = {};
    bool key_index = false; // add the index for claims of one partition key
    bool exists = false;    // the name resolves to a table, so the DDL omits it and its indexes
    bool has_required_key = false; // that table's partition key is NOT NULL

    [[nodiscard]] Ordering ordering() const noexcept { return order.value_or(Ordering::none); }
};

// The description of the standard table.
[[nodiscard]] Description init_description(const InitOptions& options);

// Sets the options that select columns to match an existing table.
// Changes nothing if the catalog is empty.
[[nodiscard]] InitOptions with_existing_columns(InitOptions options, const Catalog& catalog);

// The table whose required_indexes() `rowq init` creates.
[[nodiscard]] TableSpec indexed_init_table(const Dialect& dialect, const InitOptions& options);

// The statements that create the standard table. They can be repeated.
[[nodiscard]] std::vector<std::string> init_ddl(db::Kind kind, const InitOptions& options);

// The statements that bring an existing table up to date. `options` come from with_existing_columns().
[[nodiscard]] std::vector<std::string> missing_columns_ddl(
    const Dialect& dialect, const InitOptions& options, const Catalog& catalog);
[[nodiscard]] std::vector<std::string> missing_indexes_ddl(
    const Dialect& dialect, const InitOptions& options, const Catalog& catalog);
// Whether the index that a CREATE INDEX statement names exists and is valid.
[[nodiscard]] bool has_index_of(
    const Dialect& dialect, const Catalog& catalog, std::string_view index_ddl);

// PostgreSQL's CREATE INDEX blocks writers until it is done. These statements do not.
struct ConcurrentIndex {
    std::string
        is_needed; // selects a row unless the table is small enough to index in milliseconds
    std::string create;
    std::string repair; // completes the index if an interrupted build has left it invalid
};
// Empty on other databases.
[[nodiscard]] std::optional<ConcurrentIndex> concurrent_index(
    const Dialect& dialect, const TableSpec& table, std::string index_ddl);

} // namespace rowq::detail::sql
