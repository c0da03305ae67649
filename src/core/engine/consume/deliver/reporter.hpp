// Sends a subscription's events to the observer.
#pragma once

#include "core/engine/claim/queue.hpp"
#include "core/engine/consume/deliver/job.hpp"

#include <rowq/observer.hpp>

#include <exception>
#include <mutex>
#include <optional>
#include <string_view>

namespace rowq::detail::consume {

// Heartbeats store only differences between times, so any clock will do for them.
[[nodiscard]] inline Timestamp as_wall_time(Job::Time time) {
    return Timestamp(std::chrono::floor<Timestamp::duration>(time.time_since_epoch()));
}

// What a subscription has done since it last reported; see rowq::Activity.
struct Counters {
    std::int64_t started = 0;
    std::int64_t succeeded = 0;
    std::int64_t retried = 0;
    std::int64_t dead = 0;
    std::int64_t waits = 0; // started jobs with a known wait time
    std::int64_t total_wait_ms = 0;
    std::int64_t max_wait_ms = 0;
    std::int64_t dropped = 0;

    bool operator==(const Counters&) const = default;
    Counters& operator+=(const Counters& other) noexcept;
};

// Adds the table and subscription names to events and errors. Thread safe. Never call it with a
// lock held, because the observer may call back into the broker.
class Reporter {
public:
    Reporter(Observer& observer, const claim::Queue& queue) noexcept
        : observer_(observer), queue_(queue) {}

    void report(BrokerEvent event, const Job* job = nullptr) const;
    // Its times are those of as_wall_time().
    [[nodiscard]] RecentOutcomes outcomes() const;
    void warn(std::string_view text, const Job* job = nullptr) const;
    void report_error(const Error& error, int attempt = 0) const;

    // Converts any exception to an Error. operation: what failed, such as "claim".
    [[nodiscard]] Error to_error(
        const std::exception_ptr& exception, std::string_view operation,
        const std::optional<Id>& job = std::nullopt) const;

    // Returns the events since the last call.
    [[nodiscard]] Counters take_counters() const;

private:
    void count(const BrokerEvent& event) const;

    void note_outcome(Outcome outcome, const Job& job) const;

    Observer& observer_;
    const claim::Queue& queue_;
    mutable std::mutex mutex_; // guards what follows
    mutable RecentOutcomes outcomes_;
    mutable Counters counters_;
};

} // namespace rowq::detail::consume
