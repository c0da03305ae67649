// What all processes together use of one limit: for a queue, or for one of its partition keys.
#pragma once

#include <rowq/value.hpp>

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace rowq::detail::claim {

// The concurrency slots that one subscription holds.
struct SlotShare {
    std::int64_t holder = 0;
    std::int64_t slots = 0;
    Timestamp expires = {};
    bool locked = false; // the share also ends with its holder's lock; see HolderLock

    bool operator==(const SlotShare&) const = default;
};

// Times are by the database's clock.
struct LimitUsage {
    Timestamp refilled_at = {}; // see TokenBucket
    std::vector<SlotShare> shares = {};

    [[nodiscard]] std::int64_t slots() const noexcept;
    // From this time on, the usage is the same as none.
    [[nodiscard]] Timestamp expiry() const noexcept;

    bool operator==(const LimitUsage&) const = default;
};

// The stored form of the shares is "holder:slots:expiry:locked" for each, separated by spaces.
[[nodiscard]] std::string encode_shares(const std::vector<SlotShare>& shares);
// Skips malformed entries, and ignores further fields, which a later version may add.
[[nodiscard]] std::vector<SlotShare> decode_shares(std::string_view text);

} // namespace rowq::detail::claim
