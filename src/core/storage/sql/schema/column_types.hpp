// Interprets the type names in a catalog, and checks that they suit their columns' roles.
#pragma once

#include "core/model/table/description.hpp"
#include "core/storage/sql/dialect.hpp"
#include "core/storage/sql/schema/catalog.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace rowq::detail::sql {

// Removes the length or precision: "character varying(36)" becomes "character varying".
[[nodiscard]] std::string without_length(std::string_view type);

// The first number in parentheses: 36 for "varchar(36)", 3 for "timestamp(3) with time zone".
[[nodiscard]] std::optional<int> declared_length(const CatalogColumn& column);

[[nodiscard]] bool is_integer(const CatalogColumn& column);
[[nodiscard]] bool is_text(const CatalogColumn& column);
[[nodiscard]] bool holds_bytes(const CatalogColumn& column);
[[nodiscard]] bool is_sequence(const CatalogColumn& column); // the database numbers the rows

[[nodiscard]] ValueKind value_kind(const CatalogColumn& column);

// Whether the column has a UUID type, or a text type of exactly a UUID's length.
[[nodiscard]] bool has_uuid_type(const CatalogColumn& column);

// Whether the database supplies a value other than NULL if an insert omits the column.
[[nodiscard]] bool is_filled_by_database(const CatalogColumn& column);

// The values that an enum column accepts. Empty for other types.
[[nodiscard]] std::vector<std::string> enum_labels(const CatalogColumn& column);

// The value at which an attempt counter in this column stops growing.
[[nodiscard]] std::int32_t max_counter(const CatalogColumn& column);

// Checks that column types suit their roles.
// The implementations of Dialect::type_problems().
[[nodiscard]] std::vector<std::string> postgres_type_problems(
    const TableSpec& table, const Catalog& catalog);
[[nodiscard]] std::vector<std::string> mysql_type_problems(
    const TableSpec& table, const Catalog& catalog);
[[nodiscard]] std::vector<std::string> sqlite_type_problems(
    const TableSpec& table, const Catalog& catalog);

// Returns a warning if the due_at column stores only whole seconds.
[[nodiscard]] std::vector<std::string> mysql_type_warnings(
    const Dialect& dialect, const TableSpec& table, const Catalog& catalog);

[[nodiscard]] std::string add_kind_column_ddl(const Dialect& dialect, std::string_view table);

} // namespace rowq::detail::sql
