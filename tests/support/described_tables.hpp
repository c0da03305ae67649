// Sample tables for each claim strategy and set of roles, used by golden and live-server tests.
#pragma once

#include "core/storage/sql/dialect.hpp"
#include "support/databases.hpp"

#include <rowq/table.hpp>

#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace rowq::test {

struct DescribedTable {
    std::string name; // "lease_full"
    detail::TableSpec table;
    std::string dead_letter;
};

[[nodiscard]] std::vector<DescribedTable> described_tables();

// The table's expected catalog entry, and the DDL that creates it and any dead-letter table.
[[nodiscard]] detail::sql::Catalog catalog_of(Server server, const DescribedTable& described);
[[nodiscard]] std::string ddl_of(Server server, const DescribedTable& described);

[[nodiscard]] std::string_view to_string(detail::sql::Parameter parameter) noexcept;
[[nodiscard]] std::string_view to_string(detail::sql::Output output) noexcept;

// Returns labelled statements in a fixed order, omitting those that the strategy does not use.
[[nodiscard]] std::vector<std::pair<std::string, detail::sql::Statement>> named_statements(
    const detail::sql::QueuePlan& plan);

// Returns the statements of publishers and the CLI: insert and stats.
[[nodiscard]] std::vector<std::pair<std::string, detail::sql::Statement>> other_statements(
    const detail::sql::Dialect& dialect, const detail::TableSpec& table);

// Returns the statements for multi-row insert, redrive and purge.
[[nodiscard]] std::vector<std::pair<std::string, detail::sql::Statement>> bulk_statements(
    const detail::sql::Dialect& dialect, const DescribedTable& described,
    const detail::sql::Catalog& catalog);

} // namespace rowq::test
