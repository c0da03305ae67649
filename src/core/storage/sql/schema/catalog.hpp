// A table's columns and indexes as the database catalog reports them, and index selection.
#pragma once

#include "core/model/table/description.hpp"

#include <rowq/value.hpp>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace rowq::detail::sql {

class Dialect;

struct CatalogColumn {
    std::string name;
    std::string type; // as reported: "bigint", "timestamp with time zone", "TEXT"
    bool nullable = true;
    bool computed = false; // cannot be written
    // The default as SQL, "identity" for an auto-increment column, or empty if there is none.
    std::optional<std::string> default_value = {};
    // The column can store every character whose UTF-8 form has at most this many bytes.
    std::size_t max_character_bytes = 4;

    bool operator==(const CatalogColumn&) const = default;
};

struct CatalogIndex {
    std::string name;
    // The leading columns, up to the first expression or column that sorts against the claim order.
    std::vector<std::string> columns;
    std::string predicate; // the WHERE clause of a partial index, as the database reports it
    bool complete = true;  // `columns` lists all of them
    std::vector<std::string> all_columns = {}; // "" for an expression
    std::vector<std::string> descending = {};

    bool operator==(const CatalogIndex&) const = default;
};

// What a table's name stands for. A parent has children that inherit from it.
enum class TableKind : std::uint8_t { plain, partitioned, parent, view };

struct Catalog {
    std::vector<CatalogColumn> columns;
    std::vector<CatalogIndex> indexes;
    // Only preflight::read_catalog() fills in the following members.
    TableKind kind = TableKind::plain;
    std::vector<std::vector<std::string>> unique_keys = {}; // see Dialect::catalog_unique_keys()
    bool ids_may_repeat = false; // no constraint covers the id, so each statement must check it

    // Whether a constraint keeps two rows from having the same values in `names`.
    [[nodiscard]] bool is_unique(const std::vector<std::string>& names) const;
    [[nodiscard]] bool is_in_unique_key(std::string_view column) const;
    [[nodiscard]] const CatalogColumn* find(std::string_view column) const noexcept;
};

// Builds a Catalog from two query results, each flattened row by row: Dialect::catalog_columns
// (name, type, nullable, computed, default, optionally max_character_bytes) and Dialect::catalog_indexes (index, position, column or NULL,
// descending, predicate). The claim order is that of `table`, or else ascending.
[[nodiscard]] Catalog read_catalog(
    const std::vector<Value>& columns, std::size_t column_width, const std::vector<Value>& indexes,
    std::size_t index_width, const TableSpec* table = nullptr);

// Selects a row if the database gives new rows the ids of deleted ones. Empty if it never does.
[[nodiscard]] std::string select_if_ids_are_reused(
    const Dialect& dialect, const TableSpec& table, const Catalog& catalog);

// The best index for one kind of search.
struct IndexChoice {
    const CatalogIndex* index = nullptr; // null: no index fits
    bool skips_finished = false;         // the search reads no done or dead jobs
};

// Chooses the index that yields the due rows of a queue in claim order without sorting.
[[nodiscard]] IndexChoice choose_claim_index(
    const Dialect& dialect, const TableSpec& table, const Catalog& catalog);

// Chooses the index that finds the rows of a queue that have any one status.
[[nodiscard]] IndexChoice choose_status_index(
    const Dialect& dialect, const TableSpec& table, const Catalog& catalog);

// Chooses the index that finds the leased rows of a FIFO group, or those with a running status.
[[nodiscard]] IndexChoice choose_lease_index(
    const Dialect& dialect, const TableSpec& table, const Catalog& catalog);

// Whether the claim index selects the pending jobs by its predicate. An index that starts with the
// status has one range for each pending value, which a claim has to sort.
[[nodiscard]] bool needs_status_predicate(const Dialect& dialect, const TableSpec& table);

// Whether the index has all rows that meet `condition`, judging by the terms of its predicate.
[[nodiscard]] bool holds_rows(const CatalogIndex& index, std::string_view condition);

// The columns, in lower case, that a `where` of the form "a = 'x' AND b IS NULL AND .." fixes.
[[nodiscard]] std::vector<std::string> columns_fixed_by_filter(
    const Dialect& dialect, const TableSpec& table);

} // namespace rowq::detail::sql
