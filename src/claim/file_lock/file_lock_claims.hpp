// The row lock and advisory lock forms on a database without locks of its own.
#pragma once

#include "claim/claims.hpp"

#include <cstdint>
#include <initializer_list>
#include <string_view>

namespace rowq::detail::claim {

[[nodiscard]] std::unique_ptr<Claims> file_lock_claims(
    const Queue& queue, Settler& settler, const Reports& reports);

// The number that is held for a row or a key, of a text in parts: the same in every process and every release. FNV-1a, then the finaliser of MurmurHash3, so that short texts spread over all 63
// bits. Two texts with one number are worked on one after the other: harmless.
[[nodiscard]] std::uint64_t lock_number(std::initializer_list<std::string_view> text) noexcept;

} // namespace rowq::detail::claim
