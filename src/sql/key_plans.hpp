// The statements that find the partition keys with due jobs and claim the jobs of one key.
#pragma once

#include "sql/dialect.hpp"

#include <optional>
#include <string>

namespace rowq::detail::sql {

// False if a search would miss keys: MySQL sorts an ENUM or SET by position but compares it as text.
[[nodiscard]] bool can_search_keys(
    const Dialect& dialect, const Table& table, const Catalog& catalog);

// Empty unless the table has a partition key, and rowq's own claim query. The arguments are those of
// Dialect::plan().
[[nodiscard]] std::optional<KeyPlans> key_plans(
    const Dialect& dialect, const Table& table, const Catalog& catalog,
    std::string_view dead_letter);

} // namespace rowq::detail::sql
