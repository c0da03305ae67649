// Under order by key or fairness, a claim walks over the partition keys until it finds one with a job to give. That is
// quick unless many keys *wait*: for a due time, behind a dead head, or because they are excluded. Each claim would
// then pass them all.
//
// But a job becomes claimable only at an event. So once many keys wait, the subscription *watches* for those events,
// and its claims look only at the keys that have had one:
//
//   a push or a plain INSERT    NewJobs finds the row by its id.
//   a due time                  The key has a timer.
//   the end of an earlier job   The key has stayed a candidate while that job ran. So too if its lease expires.
//   the end of an exclusion     ExcludedKeys reports it.
//   any other change by rowq    Whoever has made it calls look_at().
//   a plain UPDATE or DELETE    A slow *sweep* reads the states of all keys in turn.
//
// None of this decides whether a job may run. The claim checks that, as it does after a walk.
#pragma once

#include "core/engine/claim/keys/candidate_keys.hpp"
#include "core/engine/claim/keys/excluded_keys.hpp"
#include "core/engine/claim/keys/new_jobs.hpp"
#include "core/foundation/runtime/service.hpp"

#include <atomic>
#include <mutex>

namespace rowq::detail::claim {

// The sweep also runs while the watch is off, to count the keys that wait. If they are many, one quick lap reads
// all keys, and turns the watch on. Thread safe. Only catch_up() and examine() use the database.
class KeyWatch {
public:
    using Time = runtime::Time;

    static constexpr std::size_t many_keys = 64;
    static constexpr std::size_t max_examined = 256; // in one statement

    // The references must outlive this object. `on_due` asks for a claim; without it, the watch stays off.
    KeyWatch(
        const Queue& queue, ExcludedKeys& excluded, const runtime::Runtime& runtime,
        std::function<void()> on_due);

    // Whether claims name their keys. Under order by key they always do.
    void set_wanted(bool is_wanted) noexcept { is_wanted_ = is_wanted; }
    [[nodiscard]] bool is_on() const noexcept { return phase_ == Phase::on; }

    void wake() noexcept { is_woken_ = true; } // a job may have been inserted
    void look_at(const std::string& key);
    void look_at_all() noexcept;

    // Call before a claim. Returns whether it must take its keys from examine(). Throws Error.
    [[nodiscard]] bool catch_up();
    [[nodiscard]] bool has_candidates() const;

    struct Examined {
        std::vector<Id> free = {};   // in ascending order
        std::optional<Id> last = {}; // empty if the range has no further candidate
    };
    // Reads the states of the first `count` candidates in the range, or of `max_examined`. Throws Error.
    [[nodiscard]] Examined examine(const CandidateKeys::Range& range, std::size_t count);

private:
    enum class Phase : std::uint8_t { off, starting, on };
    // One pass of the sweep over all keys.
    struct Lap {
        bool is_quick = false;
        std::optional<Value> after = {};
        std::size_t waiting = 0;
        Time began = {};
    };

    [[nodiscard]] Time sweep(Time now);
    [[nodiscard]] bool sweep_page(std::int64_t limit, std::size_t& keys);
    void end_lap();
    void turn_off(Time not_before = {});
    [[nodiscard]] bool has_timer_for(const Id& key, const Value& time); // needs `mutex_`
    [[nodiscard]] bool is_excluded(const Id& key) const;

    const Queue& queue_;
    ExcludedKeys& excluded_;
    const std::function<void()> on_due_;
    std::atomic<Phase> phase_ = Phase::off;
    std::atomic<bool> is_wanted_ = queue_.table.ordered_by_key();
    std::atomic<bool> is_sweeping_ = false, is_woken_ = false, needs_quick_lap_ = false;

    std::mutex reading_mutex_; // guards the next two, also during I/O
    NewJobs new_jobs_{queue_};
    Time read_at_{};

    mutable std::mutex mutex_; // guards the next two
    CandidateKeys candidates_;
    Time next_start_{};

    Lap lap_;
    Time next_quick_lap_{};
    runtime::Service sweeping_;
};

} // namespace rowq::detail::claim
