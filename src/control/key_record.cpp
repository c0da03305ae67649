#include "control/key_record.hpp"

#include <algorithm>

namespace rowq::detail::control {

namespace {

constexpr std::chrono::minutes unfinished_key_interval{5};
constexpr std::chrono::hours dead_key_interval{1};

KeyUpdate review_follower(const KeyState& state, Timestamp now) {
    KeyRecord record = state.record;
    const bool is_held = state.holds_follower();
    if (state.job.unfinished() && state.next.unfinished()) {
        // An expired hold is not renewed, because the follower may be running by now.
        const auto left = record.held_until - now;
        if (!is_held || left <= Timestamp::duration(0) || left > follower_hold / 2) return {record};
        record.held_until = hold_time(record.next_due, now);
        return {record, record.held_until};
    }
    if (!state.job.unfinished()) record.job = record.next;
    record.next.reset();
    record.check_at = now + min_key_lifetime;
    if (is_held && record.held_until > now) return {record, record.next_due};
    return {record};
}

} // namespace

Timestamp hold_time(Timestamp due, Timestamp now) {
    return std::chrono::ceil<std::chrono::seconds>(std::max(due, now)) + follower_hold;
}

bool fingerprints_match(std::int64_t a, std::int64_t b) noexcept {
    const auto match = [&](std::uint64_t half) {
        const auto x = static_cast<std::uint64_t>(a) & half;
        const auto y = static_cast<std::uint64_t>(b) & half;
        return x == 0 || y == 0 || x == y;
    };
    return match(0xffff'ffffU) && match(0xffff'ffff'0000'0000U);
}

KeyUpdate review_key(const KeyState& state, Timestamp now) {
    if (state.record.next) return review_follower(state, now);
    KeyRecord record = state.record;
    if (record.check_at > now) return {record}; // a push has just used the key
    if (state.job.unfinished())
        record.check_at = std::max(now, state.job.due_at.value_or(now)) + unfinished_key_interval;
    else if (state.job.phase == Twin::Phase::dead)
        record.check_at = now + dead_key_interval;
    else if (record.window_end <= now)
        return {};
    record.check_at = std::max(record.check_at, record.window_end);
    return {record};
}

} // namespace rowq::detail::control
