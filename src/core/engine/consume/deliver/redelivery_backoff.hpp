// Bounds redelivery loops that the job table cannot record.
#pragma once

#include "core/foundation/runtime/timeline.hpp"

#include <rowq/value.hpp>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

namespace rowq::detail::consume {

// A job can come back with no delay or attempt written to its row: the table has no due_at
// column, the handler dropped its delivery, or the session that held the row lock ended. This class
// keeps the missing backoff and attempt count in memory, and says which jobs claims must exclude.
//
// Does no I/O and takes the time as an argument. Not thread safe.
class RedeliveryBackoff {
public:
    using Time = runtime::Time;

    // A job may be redelivered this many times at once; after that, with exponential backoff.
    static constexpr int undelayed_returns = 5;
    static constexpr std::chrono::milliseconds first_delay{20};
    static constexpr std::chrono::milliseconds max_delay{1'000};

    // How many serialization failures and deadlocks a job may have before they count as attempts.
    static constexpr int free_conflicts = 10;

    // Another process may finish a job, so its history is dropped after one to two times
    // `retention`, or sooner once `max_jobs` other jobs have been recorded.
    static constexpr std::chrono::minutes retention{2};
    static constexpr std::size_t max_jobs = 10'000;

    // Counts an immediate redelivery. After `undelayed_returns` of them, claims skip the job
    // for a growing delay. Returns true the first time that happens.
    bool record_return(const Id& id, Time now);

    // Drops the history of a job whose due time has moved forward since the last call, as that of a timed task does.
    void record_due_time(const Id& id, std::optional<Timestamp> due_at, Time now);

    // Records a conflict with another transaction. Returns whether it costs an attempt.
    [[nodiscard]] bool record_conflict(const Id& id, Time now);

    // Sets the lowest attempt number of the job's next delivery, whatever its row says. It applies
    // only to a job with the same fingerprint, because a new job may reuse the id. 0 matches any.
    void set_min_attempt(const Id& id, int attempt, Time now, std::size_t fingerprint = 0);
    [[nodiscard]] int min_attempt(const Id& id, std::size_t fingerprint = 0) const; // 0 if unset

    // Remembers that the database rejected a job's settlement, until take_rejection() asks.
    void record_rejection(const Id& id, Time now) { history(id, now).rejected = true; }
    [[nodiscard]] bool take_rejection(const Id& id);

    // Makes claims skip a job: 250 ms, doubling per redelivery up to 1 min.
    void quarantine(const Id& id, Time now);

    // Makes claims skip a job until `until`, unless they skip it already.
    void delay(const Id& id, Time until) { exclude(id, Exclusion::delayed, until); }

    // Like delay(), but only once for each attempt. Returns whether it has delayed the job.
    bool delay_once(const Id& id, int attempt, Time until, Time now);

    // Treats a job as absent until `until`: it does not block its FIFO group.
    void skip(const Id& id, Time until);

    // Drops the history of a finished job, since its id may be reused.
    void forget(const Id& id);

    // Ends the delays and skips that are over. Returns whether exclusions() has changed since the
    // last call.
    [[nodiscard]] bool advance(Time now);

    struct Exclusions {
        std::vector<Id> all;
        std::vector<Id> skipped;
    };
    [[nodiscard]] Exclusions exclusions() const;
    [[nodiscard]] bool excludes(const Id& id) const { return excluded_.contains(id); }
    [[nodiscard]] bool has_delayed() const;

    // When the next exclusion ends; Time::max() if there is none.
    [[nodiscard]] Time next_expiry() const noexcept;

    [[nodiscard]] bool empty() const noexcept {
        return recent_.empty() && older_.empty() && excluded_.empty();
    }

private:
    struct History {
        int returns = 0;
        int conflicts = 0;
        int min_attempt = 0;
        int delayed_attempt = 0;
        std::size_t fingerprint = 0;
        bool rejected = false;
        std::optional<Timestamp> due_at;
    };
    enum class Exclusion : std::uint8_t { delayed, skipped };

    [[nodiscard]] History& history(const Id& id, Time now);
    void drop_old_histories(Time now);
    void exclude(const Id& id, Exclusion exclusion, Time until);

    // Two generations: an updated history moves to recent_, and older_ is dropped as a whole.
    std::map<Id, History> recent_;
    std::map<Id, History> older_;
    Time recent_since_{};

    std::map<Id, Exclusion> excluded_;
    std::set<std::pair<Time, Id>> expiries_; // one for each entry of excluded_
    bool changed_ = false;
};

} // namespace rowq::detail::consume
