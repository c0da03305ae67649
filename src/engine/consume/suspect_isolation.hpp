// Lets the jobs that may have crashed a process run one at a time in the next process.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <vector>

namespace rowq::detail::consume {

// A crash costs an attempt of every job in the process, whatever its queue or broker. So all
// schedulers of a process are members of one SuspectIsolation. A member that claims a suspect (see
// PoisonPolicy) releases it and requests isolation. Then:
//
// 1. All members stop claiming, and their running jobs get 10 s to end. A job that takes longer
//    runs on beside the suspects. If it is caught in a crash, it becomes a suspect itself.
// 2. The members that have made a request take turns. In its turn, a member claims and runs one
//    job. It withdraws its request when a claim finds no suspect.
// 3. When no request is left, all members claim as usual.
//
// Isolation stalls the process, so the other members wait only until a deadline. If a suspect remains
// by then, isolation gives up: for as long again, suspects count as ordinary jobs. The exception is a
// suspect on its last attempt, which another crash would kill. No other suspect starts beside it.
//
// Does no I/O and reads no clock. Members wake no one: those that wait for another member ask again
// every 25 ms. Outside isolation, claims take no lock here.
class SuspectIsolation {
public:
    using Time = std::chrono::steady_clock::time_point;

    enum class ClaimMode : std::uint8_t {
        guarded,   // release any suspect, and request isolation
        isolated,  // the member has the turn: claim one job, which may be a suspect
        unguarded, // the deadline has passed: release only suspects on their last attempt
    };

    // One scheduler's part. Different members may be used concurrently, but each by only one thread
    // at a time.
    class Member {
    public:
        // `max_duration` sets the deadline of an isolation that this member begins.
        Member(std::shared_ptr<SuspectIsolation> shared, std::chrono::milliseconds max_duration);
        ~Member();
        Member(const Member&) = delete;
        Member& operator=(const Member&) = delete;

        // Tells the others until when a crash would harm this member's jobs.
        void set_busy_until(Time time) noexcept {
            if (busy_until_.load() != time) busy_until_ = time;
        }

        void request(Time now);
        void withdraw();

        // Whether the member must neither make ordinary claims nor keep their jobs.
        [[nodiscard]] bool is_restricted(Time now) const;
        // When to call begin_claim(), if nothing else happens.
        [[nodiscard]] Time next_claim_time(Time now) const;
        // Empty if the member may not claim now. A turn lasts until end_turn().
        [[nodiscard]] std::optional<ClaimMode> begin_claim(Time now);

        // Call if a suspect cannot be isolated: an unguarded claim has found it, or other jobs keep
        // overtaking it.
        void give_up(Time now);
        // Call before request() if an unguarded claim has found a suspect on its last attempt.
        void restart(Time now);

        // The isolated claim has found a suspect.
        void suspect_starts(bool is_last_attempt, Time now);
        // Lets the next turn begin at `time`, even if the suspect is not settled by then.
        void limit_turn(Time time);
        void end_turn();

    private:
        friend SuspectIsolation;

        [[nodiscard]] bool is_unaffected(Time now) const noexcept {
            return !has_request_ && now >= shared_->active_until_.load();
        }
        // These need the mutex.
        [[nodiscard]] Time blocked_until() const noexcept;
        [[nodiscard]] bool has_turn() const noexcept {
            return shared_->turn_ && shared_->turn_->owner == this;
        }

        std::shared_ptr<SuspectIsolation> shared_;
        std::chrono::milliseconds max_duration_;
        std::atomic<Time> busy_until_{};
        bool has_request_ = false; // changes under the mutex
    };

private:
    struct Turn {
        enum class Use : std::uint8_t { claim, suspect, last_attempt };
        const Member* owner;
        Time until = Time::max();
        Use use = Use::claim;
    };

    void begin(Time now, std::chrono::milliseconds max_duration) noexcept;
    [[nodiscard]] Time last_attempt_runs_until() const noexcept;
    void finish_if_unused() noexcept;

    std::mutex mutex_; // guards all that follows
    std::vector<const Member*> members_;
    std::optional<Turn> turn_;
    Time drain_until_{};  // until then, a turn waits for the jobs that were already running
    Time next_turn_by_{}; // unless a suspect runs by then, the other members claim again
    Time deadline_{};
    bool has_given_up_ = false;
    std::atomic<Time> active_until_{}; // the end of the isolation, or of the period after giving up
};

} // namespace rowq::detail::consume
