// Which jobs must run one after another.
#pragma once

#include <rowq/detail/api.hpp>

#include <cstdint>
#include <optional>
#include <string_view>

namespace rowq {

/// The order in which jobs run. See Table::order().
///
/// Except with `none`, each partition key or queue is a FIFO group: its jobs run one
/// at a time, across all processes. That needs leases or row locks, and for keys a NOT NULL column.
enum class Ordering : std::uint8_t {
    none, ///< the default: jobs run side by side, even with the same partition key
    /// Each partition key's jobs run in the order of Table::order_by(), or else of their ids.
    /// Priorities are ignored. A job that is scheduled or retrying holds up the later ones. So does
    /// a dead one, until it is redriven or deleted.
    key,
    key_skip_dead, ///< like `key`, but the later jobs continue when one dies
    /// Each key's jobs run by priority and due time, so later jobs overtake one that is retrying.
    key_relaxed,
    queue,           ///< like `key`, for each queue
    queue_skip_dead, ///< like `key_skip_dead`, for each queue
    queue_relaxed,   ///< like `key_relaxed`, for each queue
};

/// True if each partition key is a FIFO group.
[[nodiscard]] constexpr bool orders_by_key(Ordering order) noexcept {
    return order >= Ordering::key && order < Ordering::queue;
}
/// True if each queue is a FIFO group.
[[nodiscard]] constexpr bool orders_by_queue(Ordering order) noexcept {
    return order >= Ordering::queue;
}

/// Returns the name used in TOML and by the CLI, such as "key-skip-dead".
[[nodiscard]] ROWQ_API std::string_view to_string(Ordering order) noexcept;

/// The inverse of to_string(). Returns std::nullopt for any other text.
[[nodiscard]] ROWQ_API std::optional<Ordering> parse_ordering(std::string_view name) noexcept;

} // namespace rowq
