// MySQL and MariaDB: catalog queries for columns and indexes.
#pragma once

#include "core/storage/sql/dialect.hpp"

#include <string>

namespace rowq::detail::sql {

// What follows FROM to select the foreign keys that reference the table, each with its table_name.
[[nodiscard]] std::string mysql_references(const TableSpec& table);

// Returns an SQL expression for the name of the table's database, in lower case.
[[nodiscard]] std::string mysql_database(const TableSpec& table);

// Selects the quoted names of the JSON columns, which MariaDB's catalog reports as longtext.
[[nodiscard]] Statement mariadb_json_columns(const TableSpec& table);

} // namespace rowq::detail::sql
