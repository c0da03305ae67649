// Combines the jobs of one push into multi-row inserts.
#pragma once

#include "query/bind.hpp"
#include "sql/dialect.hpp"
#include "sql/insert.hpp"
#include "table/description.hpp"

#include <cstddef>
#include <map>
#include <mutex>
#include <span>
#include <tuple>
#include <vector>

namespace rowq::detail {

// Caches a table's insert statements by shape and row count, building each on first use. Thread
// safe.
class InsertCache {
public:
    explicit InsertCache(const Table& table) : table_(table) {}

    [[nodiscard]] const sql::Statement& get(
        const sql::Dialect& dialect, const sql::InsertShape& shape, std::size_t rows);

private:
    const Table& table_;
    std::mutex mutex_;
    using Key = std::tuple<bool, bool, bool, bool, bool, std::vector<std::string>, std::size_t>;
    std::map<Key, std::optional<sql::Statement>> inserts_;
};

// Merges the single-row inserts of one push into multi-row inserts.
class MultiRowInserts {
public:
    // Maximum rows per round trip. A full batch is a single insert, because MySQL and MariaDB copy
    // the rest of a multi-statement packet for each statement in it.
    static constexpr std::size_t max_rows = 1'000;

    MultiRowInserts(
        InsertCache& inserts, const sql::Dialect& dialect, const sql::InsertShape& shape);

    [[nodiscard]] const sql::Statement& single_row() const noexcept { return single_row_; }
    // Returns how many of the remaining `rows` the next insert takes: 1000, 100, 10 or 1. Fixed
    // sizes keep the number of distinct statements small.
    [[nodiscard]] std::size_t next_size(std::size_t rows) const noexcept;
    // Merges `rows`, which must be calls of single_row(), into multi-row calls.
    [[nodiscard]] std::vector<db::Call> join(std::vector<db::Call> rows) const;

    [[nodiscard]] std::size_t rows_of(const db::Call& insert) const noexcept;
    // Returns the id that the caller supplied for the row, or null if the database generates ids.
    [[nodiscard]] const Value* supplied_id(const db::Call& insert, std::size_t row) const;

private:
    InsertCache& inserts_;
    const sql::Dialect& dialect_;
    sql::InsertShape shape_;
    const sql::Statement& single_row_;
    std::span<const sql::Parameter> parameters_ = single_row_.parameters;
    std::vector<std::size_t> per_row_; // indexes of single_row()'s parameters that differ per row
};

} // namespace rowq::detail
