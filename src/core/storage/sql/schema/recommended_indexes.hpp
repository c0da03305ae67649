// The indexes that rowq recommends for a table, and the warnings if they are missing.
#pragma once

#include "core/storage/sql/dialect.hpp"

namespace rowq::detail::sql {

struct IndexAdvice {
    std::string problem;
    std::string ddl; // creates the index

    [[nodiscard]] std::string text() const { return problem + "; add: " + ddl; }
};

// Returns a warning, with the DDL to fix it, for each index that is missing or inefficient.
[[nodiscard]] std::vector<IndexAdvice> index_advice(
    const Dialect& dialect, const TableSpec& table, const Catalog& catalog);

// The same for the index that serves claims of one partition key. Empty if it exists.
[[nodiscard]] std::optional<IndexAdvice> key_index_advice(
    const Dialect& dialect, const TableSpec& table, const Catalog& catalog);

// All indexes that subscriptions to the table need, starting with the claim index.
[[nodiscard]] std::vector<IndexParts> required_indexes(
    const Dialect& dialect, const TableSpec& table);
// One CREATE INDEX statement for each of required_indexes().
[[nodiscard]] std::vector<std::string> required_indexes_ddl(
    const Dialect& dialect, const TableSpec& table);

// DDL for a key index that leaves out the jobs without a key, and so costs them almost nothing. Empty
// without partial indexes, or if the table has or requires another key index.
[[nodiscard]] std::optional<std::string> keyed_jobs_index_ddl(
    const Dialect& dialect, const TableSpec& table, const Catalog& catalog);

// DDL for the index with which rowq::Admin finds dead jobs. Other jobs never enter it, so it costs
// workers nothing. Needs partial indexes and a failed_at column.
[[nodiscard]] std::string dead_index_ddl(const Dialect& dialect, const TableSpec& table);

// DDL for the index that serves the claim order, and for the index that finds the leased job of
// a FIFO group.
[[nodiscard]] std::string claim_index_ddl(const Dialect& dialect, const TableSpec& table);
[[nodiscard]] std::string in_flight_index_ddl(const Dialect& dialect, const TableSpec& table);
[[nodiscard]] IndexParts claim_index(const Dialect& dialect, const TableSpec& table);

} // namespace rowq::detail::sql
