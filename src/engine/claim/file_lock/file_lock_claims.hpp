// Emulates the row-lock and advisory claim strategies on SQLite with file locks.
#pragma once

#include "engine/claim/claims.hpp"

#include <cstdint>
#include <initializer_list>
#include <string_view>

namespace rowq::detail::claim {

// Hashes the concatenated parts of `text` to the lock number of a row or key. The result must be
// stable across processes and releases. Uses FNV-1a, then the MurmurHash3 finalizer to spread short
// texts over all 63 bits. A collision only makes two jobs run one after the other.
[[nodiscard]] std::uint64_t lock_number(std::initializer_list<std::string_view> text) noexcept;

// The lock that a worker holds for a job, with the advisory and with the row-lock strategy.
// `table` is the table's name in lower case, without the schema.
[[nodiscard]] std::uint64_t key_lock_number(std::string_view key) noexcept;
[[nodiscard]] std::uint64_t row_lock_number(std::string_view table, const Id& id);

} // namespace rowq::detail::claim
