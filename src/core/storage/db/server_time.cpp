#include "core/storage/db/server_time.hpp"

#include "core/foundation/platform/system.hpp"

namespace rowq::detail::db {

// The wall time is read first, so that the estimate is not ahead of it.
ServerTime::ServerTime() : boot_(Clock().now()) {
    boot_ = boot_.load() - platform::time_since_boot();
}

Timestamp ServerTime::now() const { return boot_.load() + platform::time_since_boot(); }

// A correction takes the earliest possible time, because an estimate that lags deletes nothing early.
ServerTime::Duration ServerTime::observe(
    Timestamp time, Duration since_question, Duration since_answer) {
    const auto uptime = platform::time_since_boot();
    const auto estimate = boot_.load() + uptime;
    const auto earliest = time + std::chrono::floor<Timestamp::duration>(since_answer);
    const bool is_contradicted =
        estimate < earliest ||
        estimate > time + std::chrono::ceil<Timestamp::duration>(since_question);
    if (is_contradicted) boot_ = earliest - uptime;
    confirmed_at_ = now();
    confirmed_at_on_host_ = Clock().now();
    return is_contradicted ? std::chrono::abs(estimate - earliest) : Duration();
}

// The time since boot stands still while a virtual machine is paused. Its wall clock is set afterwards.
bool ServerTime::is_confirmed() const {
    constexpr std::chrono::minutes max_age{5};
    constexpr std::chrono::seconds max_step{1};
    const auto age = now() - confirmed_at_.load();
    const auto age_on_host = Clock().now() - confirmed_at_on_host_.load();
    return std::chrono::abs(age) < max_age && std::chrono::abs(age_on_host - age) < max_step;
}

} // namespace rowq::detail::db
