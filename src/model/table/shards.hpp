// The values of a shard column, by which Citus spreads the jobs of one queue over its shards.
#pragma once

#include <array>
#include <cstdint>

namespace rowq::detail {

// rowq names a shard by the value that its jobs have in that column.
using Shard = std::uint8_t;

// Citus gives each shard an equal range of hashint4() values. Element i is the smallest number whose
// hash lies in range i of 32, so a table with 32 shards has exactly one value in each. The numbers
// 0 to 31 would leave some shards empty and put several values into others.
inline constexpr std::array<Shard, 32> all_shards{8,  1,  31, 24, 10, 48, 5,  50,  4,  17, 16,
                                                  85, 36, 0,  37, 3,  52, 62, 136, 28, 6,  21,
                                                  39, 13, 2,  27, 58, 41, 9,  22,  11, 18};

} // namespace rowq::detail
