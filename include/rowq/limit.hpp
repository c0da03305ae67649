// Concurrency and rate limits that hold across all processes. rowq::Admin sets and lists them.
#pragma once

#include <rowq/detail/api.hpp>
#include <rowq/value.hpp>

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

namespace rowq {

/// The largest concurrency, number of jobs per period, and burst.
inline constexpr std::int64_t max_limit = 1'000'000;
/// The longest period of a rate: 31 days.
inline constexpr std::chrono::milliseconds max_rate_period = std::chrono::hours(31 * 24);

/// How fast jobs may start. No span of time sees more starts than the rate allows plus the burst.
struct ROWQ_API Rate {
    std::int64_t jobs = 1;                                      ///< per period: 1 to max_limit
    std::chrono::milliseconds period = std::chrono::seconds(1); ///< 1 ms to 31 days
    /// How many jobs may start at once after a quiet time: 1 to max_limit. Default: a tenth of a
    /// second's worth, rounded up, so that starts are spread evenly over the period.
    std::optional<std::int64_t> burst = {};

    /// Returns `burst` or its default.
    [[nodiscard]] std::int64_t effective_burst() const noexcept;

    /// Compares all members. A default burst differs from an explicit one of the same size.
    bool operator==(const Rate&) const = default;
};

/// Returns the rate without its burst, such as "100/s" or "5/10m".
[[nodiscard]] ROWQ_API std::string to_string(const Rate& rate);

/// A limit on the jobs of one queue. A queue can have one Limit as a whole, one `per_partition_key`, and one for each
/// `partition_key` that needs other values.
struct Limit {
    std::string queue = {}; ///< empty if, and only if, the table has no queue column
    /// Applies the limit to each partition key separately. Jobs without a key are exempt.
    bool per_partition_key = false;
    std::optional<std::int64_t> concurrency = {}; ///< jobs in flight at once: 1 to max_limit
    std::optional<Rate> rate = {};                ///< how fast jobs may start
    /// Gives this key its own `concurrency` or `rate`, each in place of the one that all keys of the queue get. Leave
    /// `per_partition_key` unset.
    std::optional<std::string> partition_key = {};

    /// Compares all members.
    bool operator==(const Limit&) const = default;
};

/// A limit and its current use. With `per_partition_key`, covers at most 10,000 keys.
/// @provisional
struct LimitStatus {
    Limit limit = {}; ///< as it was set
    /// The concurrency slots that jobs and claims use, summed over all keys. It may be a second old.
    /// Zero without a concurrency limit.
    std::int64_t slots_in_use = 0;
    /// How many keys cannot start a job now: they have no free slot, or fewer tokens than a worker
    /// waits for. Without `per_partition_key`: 1 if the queue cannot, or else 0.
    std::int64_t reached = 0;
    bool declared = false; ///< it comes from Broker::limit(), and not from Admin::set_limit()
};

} // namespace rowq
