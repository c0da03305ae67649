// A hash of 63 bits that is the same in every process and version, so that it can be stored.
// It is FNV-1a of the concatenated parts, then the MurmurHash3 finalizer to spread short texts over all bits.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <string_view>

namespace rowq::detail {

[[nodiscard]] inline std::uint64_t stable_hash(
    std::initializer_list<std::string_view> text) noexcept {
    std::uint64_t hash = 0xcbf29ce484222325U;
    for (const auto part : text) {
        for (const char c : part) hash = (hash ^ static_cast<unsigned char>(c)) * 0x100000001b3U;
    }
    hash = (hash ^ (hash >> 33U)) * 0xff51afd7ed558ccdU;
    hash = (hash ^ (hash >> 33U)) * 0xc4ceb9fe1a85ec53U;
    return (hash ^ (hash >> 33U)) & 0x7fffffffffffffffU;
}

} // namespace rowq::detail
