// The statements that find the partition keys with due jobs and claim the jobs of one key.
#pragma once

#include "core/storage/sql/dialect.hpp"

#include <optional>
#include <string>

namespace rowq::detail::sql {

// Empty unless the table has a partition key, and rowq's own claim query. The arguments are those of
// Dialect::plan().
[[nodiscard]] std::optional<KeyPlans> key_plans(
    const Dialect& dialect, const TableSpec& table, const Catalog& catalog,
    std::string_view dead_letter);

} // namespace rowq::detail::sql
