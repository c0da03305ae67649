// Converts between times and the values that a column stores for them.
#pragma once

#include <rowq/time_format.hpp>
#include <rowq/value.hpp>

#include <chrono>
#include <optional>

namespace rowq::detail {

// The default encoding stores a time unchanged.
struct TimeEncoding {
    bool is_epoch = false;             // stored as the number of steps since 1970
    std::chrono::microseconds step{1}; // the column's precision
    // Subtracted before storing. For a locked_at column this is the lease length, so that all other
    // code can treat each lease as its expiry.
    std::chrono::microseconds offset{0};

    [[nodiscard]] static TimeEncoding of(TimeFormat format) noexcept;

    [[nodiscard]] Value encode(Timestamp time) const; // rounds down
    [[nodiscard]] std::string encode_as_text(Timestamp time) const;
    [[nodiscard]] std::optional<Timestamp> decode(const Value& value) const;
    // The first time from `time` on that the column can store exactly.
    [[nodiscard]] Timestamp round_up(Timestamp time) const noexcept;
    // Rounds a due time so that a delayed job is never early and any other job is due at once.
    [[nodiscard]] Timestamp round_due_time(Timestamp due, Timestamp now) const noexcept {
        return due > now ? round_up(due) : due;
    }

    bool operator==(const TimeEncoding&) const = default;
};

} // namespace rowq::detail
