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

// The list parameter of LeasePlan::SelectUpdateRead::lock_heads, for at least one key.
[[nodiscard]] std::string rows_of_keys(const Dialect& dialect, std::span<const Id> keys);

} // namespace rowq::detail::sql
