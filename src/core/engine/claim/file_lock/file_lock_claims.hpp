// Emulates the row-lock and advisory claim strategies on SQLite with file locks.
#pragma once

#include "core/engine/claim/claims.hpp"

#include <cstdint>
#include <string_view>

namespace rowq::detail::claim {

// The lock that a worker holds for a job, with the advisory and with the row-lock strategy.
// `table` is the table's name in lower case, without the schema. A collision of these hashes only
// makes two jobs run one after the other.
[[nodiscard]] std::uint64_t key_lock_number(std::string_view key) noexcept;
[[nodiscard]] std::uint64_t row_lock_number(std::string_view table, const Id& id);

} // namespace rowq::detail::claim
