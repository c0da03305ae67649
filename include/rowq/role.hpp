// The roles that the columns of a job table can have.
#pragma once

#include <rowq/detail/api.hpp>

#include <cstdint>
#include <string_view>

namespace rowq {

/// The behaviour that a column switches on. See AnyTable::column().
enum class Role : std::uint8_t {
    id,            ///< see TableWithoutId::id()
    queue,         ///< see Table::queue()
    priority,      ///< see Table::priority()
    due_at,        ///< see Table::due_at()
    attempt,       ///< see Table::attempt()
    locked_until,  ///< the lease column, even if it is declared with Table::locked_at()
    processed_at,  ///< see Table::processed_at() and Table::finished_at()
    partition_key, ///< see Table::partition_key()
    headers,       ///< see Table::headers()
    payload,       ///< see Table::payload()
    status,        ///< see Table::status()
    locked_by,     ///< see Table::locked_by()
    failed_at,     ///< see Table::failed_at()
    last_error,    ///< see Table::last_error()
    errors,        ///< see Table::errors()
    created_at,    ///< see Table::created_at()
    shard,         ///< see Table::shard()
    unique_key,    ///< see Table::unique_key()
    unique_slot,   ///< the second column of Table::unique_key()
    kind,          ///< see Table::kind()
    started_at,    ///< see Table::started_at()
    order_by,      ///< see Table::order_by(); the column may have another role too
    header_column, ///< see Table::header_column(); any number of columns may have this role
    data,          ///< a row-mode column without a behaviour; see Table::column()
};

/// Returns the enumerator's name, such as "due_at".
[[nodiscard]] ROWQ_API std::string_view to_string(Role role) noexcept;

} // namespace rowq
