// The options and results of a push with a unique key. See docs/guides/unique-jobs.md.
#pragma once

#include <rowq/detail/api.hpp>
#include <rowq/push_options.hpp>
#include <rowq/value.hpp>

#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>

namespace rowq {

/// What a push does if an unfinished job of its queue, the *existing job*, has the same key.
enum class OnConflict : std::uint8_t {
    keep, ///< inserts nothing, whether the existing job is queued or runs
    /// Deletes the key's queued jobs and inserts the new job (debounce). If the existing job runs,
    /// the new job is deferred until it has ended.
    replace,
    /// Inserts nothing if the existing job is queued. If it runs, the new job is deferred.
    follow,
};

/// Options for Publisher::push_unique().
struct UniqueOptions {
    /// What to do if the key is taken.
    OnConflict on_conflict = OnConflict::keep;
    /// Keeps the key taken for this long after the push, even if the job finishes or is deleted
    /// earlier. 0 to 100 years. Requires OnConflict::keep. Only pushes with a window observe one.
    /// Default: the key is taken only while the job is unfinished.
    std::chrono::microseconds window{0};
    PushOptions push = {}; ///< the options of the new job
};

/// An element of Publisher::push_many_unique().
template <class T>
struct UniqueJob {
    std::string key; ///< 1 to 255 bytes of UTF-8 without zero bytes; case-sensitive
    T job;           ///< the job, as for Publisher::push()
};

/// What a push with a unique key did.
enum class PushOutcome : std::uint8_t {
    inserted,  ///< the key was free
    duplicate, ///< nothing was inserted
    replaced,  ///< the new job took the place of a queued one
    deferred,  ///< the new job waits for one that is running or being cancelled
};

/// Returns the enumerator's name, such as "deferred".
[[nodiscard]] ROWQ_API std::string_view to_string(PushOutcome outcome) noexcept;

/// The result of a push with a unique key.
struct PushResult {
    Id id = {}; ///< the new job, or the existing job for a duplicate
    PushOutcome outcome = PushOutcome::inserted; ///< what the push did

    /// Compares all members.
    bool operator==(const PushResult&) const = default;
};

} // namespace rowq
