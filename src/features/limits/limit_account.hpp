// One subscription's part in the usage of one limit.
#pragma once

#include "core/foundation/runtime/timeline.hpp"
#include "features/limits/limit_usage.hpp"
#include "features/limits/rate_turn.hpp"
#include "features/limits/token_stock.hpp"

#include <rowq/limit.hpp>

#include <chrono>
#include <cstdint>
#include <optional>

namespace rowq::detail::limits {

// Decides how many jobs may start, and what to write to the limit's row for that. A slot whose job
// has ended is kept for a moment, so a saturated concurrency limit costs no statement per job.
// While plenty of slots or tokens are free, a busy account keeps a *stock* of them, so a limit that
// is far away costs no statement per claim either.
//
// Subscriptions with the same kinds and filters have the same *job set*, so it does not matter which
// of them has a slot. If a job set has due jobs but no slot, it is entered in LimitUsage::waiting, and
// gets the next slot that becomes free.
//
// A synchronization reads the row, calls plan(), writes the row if that says so, and calls commit()
// or fail(). try_reserve() must not be called in between.
//
// A state machine without I/O, locks or a clock. Not thread safe.
class LimitAccount {
public:
    using Time = runtime::Time;
    using Duration = std::chrono::microseconds;

    // How long a free slot is kept for the next job.
    static constexpr std::chrono::milliseconds linger{50};
    // How long a stock is kept after the last job. It is returned within a second more.
    static constexpr std::chrono::seconds stock_linger{1};
    // When to look whether another process has freed a slot. Under a backlog none does, so the
    // interval doubles for as long as all slots stay taken.
    static constexpr std::chrono::milliseconds slot_poll_interval{100};
    static constexpr std::chrono::milliseconds max_slot_poll_interval{1'000};
    static constexpr std::chrono::milliseconds waiting_poll_interval{250};

    // Permission to claim jobs. They count as running until finish_job().
    struct Grant {
        std::int64_t jobs = 0;
        Time retry_at = {};            // if the limit is reached: when to ask again
        Timestamp taken_at = {};       // see TokenBucket::refund() and TokenStock::put_back()
        std::optional<Rate> rate = {}; // at which its tokens were taken
        std::int64_t price = 1; // tokens of the bucket for each job; 0: they came from a stock
    };
    struct Holder {
        std::int64_t id = 0;
        bool locked = false; // these two as in Holding
        std::int64_t job_set = 0;
    };
    struct Update {
        LimitUsage usage;
        bool changed = false; // `usage` must be written
        Timestamp planned_at = {};
        Limit limit = {}; // that it was planned with
        std::int64_t granted = 0;
        Duration lead = {};
        Holding holding = {};         // of the slots
        std::int64_t slots_taken = 0; // by all, including those left to waiting job sets
        bool waits = false;           // its job set is in LimitUsage::waiting
        std::int64_t refunded = 0;
        Timestamp next_token = {};
        RateTurn turn = {};
        TokenStock stock = {};
    };

    // A process that is silent for `lease` loses its slots. That takes at most a quarter longer,
    // or half a second, so that they outlast the leases of its jobs.
    LimitAccount(Limit limit, std::chrono::milliseconds lease);

    [[nodiscard]] const Limit& limit() const noexcept { return limit_; }
    void set_limit(const Limit& limit);

    // Answers from what is known. Empty if it takes a synchronization. The jobs may wait for `lead`
    // before they start.
    [[nodiscard]] std::optional<Grant> try_reserve(std::int64_t jobs, Time now, Duration lead = {});
    // Notes that a job waits, and returns until when try_reserve() would grant nothing.
    [[nodiscard]] Time await_room(Time now) noexcept;
    // If there is no token: when there will be one, unless another process refunds some.
    [[nodiscard]] Time next_token() const noexcept {
        return unused_tokens_ > 0 ? Time{} : next_token_;
    }
    // Counts a job that started without a grant, before there was a limit.
    void add_job() noexcept;
    void finish_job(Time now) noexcept;
    // Frees slots that were granted. Call it instead of finish_job() for those that got no job.
    void free_slots(std::int64_t count, Time now) noexcept;
    // Returns `count` unused tokens of a grant with the next synchronization. They are lost if that
    // fails, since it may have been committed, or if the rate has changed.
    void refund(const Grant& grant, std::int64_t count) noexcept;

    [[nodiscard]] Update plan(
        const LimitUsage& usage, Timestamp now, const Holder& holder, std::int64_t jobs,
        Duration lead = {}) const;
    // `read_at`: when the row was asked for.
    Grant commit(const Update& update, Time read_at, Time now);
    void fail(Time now) noexcept;
    // Call if the row may no longer show this account's slots.
    void invalidate() noexcept;
    // From now on, no slot lingers and no stock is kept.
    void close() noexcept { is_closed_ = true; }

    // Whether grants come from a stock, of slots and tokens as far as the limit needs them.
    [[nodiscard]] bool has_stock() const noexcept {
        return (!limit_.concurrency || has_spare_slots_) && (!limit_.rate || stock_.is_open());
    }
    // The longest lead for which it can give tokens.
    [[nodiscard]] Duration max_lead() const noexcept {
        return !limit_.rate || stock_.is_open() ? Duration::max()
                                                : TokenBucket::max_lead(*limit_.rate);
    }

    // Whether the slots were recently seen to be within the limit.
    [[nodiscard]] bool verified(Time now) const noexcept {
        return !limit_.concurrency || now < verified_until_;
    }
    // Whether the last synchronization found more slots in use than the limit allows.
    [[nodiscard]] bool exceeded() const noexcept { return exceeded_; }
    // Whether the last synchronization left no slot free.
    [[nodiscard]] bool is_full() const noexcept { return full_since_.has_value(); }
    // Whether to join a synchronization of other accounts, because this one would soon need its own.
    [[nodiscard]] bool joins_sync(Time now) const noexcept;
    // Whether slots are to be renewed, recorded or returned, or tokens refunded.
    [[nodiscard]] bool needs_sync(Time now) const noexcept;
    // Whether the account holds and remembers nothing, so that it can be dropped.
    [[nodiscard]] bool is_idle(Time now) const noexcept;

private:
    [[nodiscard]] std::int64_t spare_slots(Time now) const noexcept {
        return verified(now) ? held_ - running_ : 0;
    }
    void schedule_slot_poll(const Update& update);
    [[nodiscard]] bool wants_stock(std::int64_t granted) const noexcept;
    void plan_tokens(Update& update, const Holder& holder) const;
    void plan_slots(Update& update, const Holder& holder, std::int64_t free) const;
    void take_from_stock(Grant& grant, Timestamp latest_start);

    Limit limit_;
    Duration lease_;
    Duration renewal_interval_;

    std::int64_t running_ = 0; // jobs in flight, and those that a claim in progress may return
    std::int64_t held_ = 0;    // slots in the row
    bool stale_ = false;       // the row may differ from `held_`, or lacks slots for `running_`
    bool exceeded_ = false;
    bool has_spare_slots_ = false; // `held_` includes a stock
    bool yields_ = false;          // another job set waits for the next slot that becomes free
    bool is_closed_ = false;
    bool is_awaited_ = false; // a job has asked for room since the last synchronization
    RateTurn turn_;
    TokenStock stock_;
    std::optional<Time> full_since_;
    Time read_at_{};
    Time answered_at_{};
    Timestamp database_time_{}; // some time between `read_at_` and `answered_at_`
    Time last_job_{};           // when it ended
    std::int64_t unused_tokens_ = 0;
    Timestamp unused_since_{}; // when the oldest of them was taken
    Time verified_until_{};
    Time spare_since_{};     // since when `held_` has exceeded `running_`
    Time no_slots_until_{};  // no further slots are asked for until then
    Time no_tokens_until_{}; // no tokens are asked for until then
    Time next_token_{};
    Time last_grant_{};
    Time next_retry_{}; // after a failure
};

} // namespace rowq::detail::limits
