// What rowq stores about a unique key, and the rules that update it after its jobs have changed.
// No I/O.
#pragma once

#include <rowq/value.hpp>

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

namespace rowq::detail::control {

// A job that has a unique key. The fingerprint tells it from a later job with the same id.
struct TwinRef {
    Id id = {};
    std::int64_t fingerprint = 0;

    bool operator==(const TwinRef&) const = default;
};

// A row of rowq_unique_keys. Settlements never touch it, so its jobs may have finished.
struct KeyRecord {
    std::string queue = {};
    std::string key = {};
    // Incremented by each push that inserts or locks the key's last job. A transaction that sees
    // another value than the committed one therefore holds that job's row itself.
    std::int64_t revision = 0;
    std::optional<TwinRef> job = {};
    std::optional<TwinRef> next = {}; // the follower, which waits for `job`
    Timestamp next_due = {};          // the follower's own due time
    Timestamp held_until = {};        // the retry_after that keeps the follower waiting
    Timestamp window_end = {};
    Timestamp check_at = {}; // when to look at a record without a follower again

    bool operator==(const KeyRecord&) const = default;
};

// The state of a TwinRef in the job table.
struct Twin {
    enum class Phase : std::uint8_t {
        gone,    // done or deleted, or the id now belongs to another job
        dead,    // or in another queue; a redrive can bring it back
        waiting, // or running under a lock that the row does not show
        running,
    };
    Phase phase = Phase::gone;
    std::optional<Timestamp> due_at = {};
    std::int64_t fingerprint = 0;

    [[nodiscard]] bool unfinished() const noexcept {
        return phase == Phase::waiting || phase == Phase::running;
    }
};

// A record with the state of its two jobs.
struct KeyState {
    KeyRecord record = {};
    Twin job = {};
    Twin next = {};

    // False once the hold has been changed by anyone else, as by `rowq retry`.
    [[nodiscard]] bool holds_follower() const noexcept {
        return next.phase == Twin::Phase::waiting && next.due_at == record.held_until;
    }
};

// A follower is held by a due time this far ahead, which workers renew like a lease. If no worker
// does, the follower runs anyway, so it cannot get stuck.
inline constexpr std::chrono::seconds follower_hold{60};
// How long a key stays at least. Keys that are pushed again and again then keep their row.
inline constexpr std::chrono::minutes min_key_lifetime{1};

// The retry_after that holds a follower. Whole seconds, which every column stores exactly.
[[nodiscard]] Timestamp hold_time(Timestamp due, Timestamp now);

// Whether two fingerprints may belong to the same job. Each has two halves, of which 0 is unknown.
[[nodiscard]] bool fingerprints_match(std::int64_t a, std::int64_t b) noexcept;

struct KeyUpdate {
    std::optional<KeyRecord> record = {};       // empty: delete it
    std::optional<Timestamp> follower_due = {}; // the follower's new retry_after
};

// Releases or keeps holding the follower, and frees a key that no job or window needs.
[[nodiscard]] KeyUpdate review_key(const KeyState& state, Timestamp now);

} // namespace rowq::detail::control
