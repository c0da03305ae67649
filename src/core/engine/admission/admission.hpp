// Claims the due jobs that a subscription may start.
#pragma once

#include "core/engine/admission/custom_claim.hpp"
#include "features/limits/limiter.hpp"
#include "features/limits/planner.hpp"
#include "core/engine/claim/claims.hpp"

#include <functional>
#include <mutex>
#include <optional>
#include <span>
#include <string>

namespace rowq::detail::admission {

// Selects from the limits of a table. `is_own_queue` compares a name with the subscription's queue.
[[nodiscard]] Limits select_limits(
    const claim::Queue& queue, std::span<const Limit> limits,
    const std::function<bool(const std::string&)>& is_own_queue);

// Takes each claim through the steps of the Planner, and does the I/O between them: the Limiter gets
// slots and tokens, DueKeys finds partition keys, and the claim strategy takes the jobs.
//
// Thread safe. Only claim() and settle_and_claim() use the database, and only flush() waits for it
// otherwise, so the rest may be called under the scheduler's mutex.
class Admission {
public:
    using Time = runtime::Time;
    using Names = admission::Names;
    using Result = Admitted;

    struct Options {
        std::chrono::milliseconds poll_interval = {};
        claim::ErrorCallback report = {}; // gets the errors of single jobs
    };

    // `queue`, `strategy` and `holder_locks` must outlive this object.
    Admission(
        const claim::Queue& queue, claim::Claims& strategy, const runtime::Runtime& runtime,
        HolderLocks& holder_locks, const Options& options);

    struct Request {
        std::size_t limit = 1;
        std::stop_token stop = {};
        claim::Filter filter = {}; // admission narrows it further
        std::chrono::microseconds max_wait =
            {}; // Restrictions::max_wait, if the jobs may have to wait
    };

    // Pass each job in `rows` to finish() when it is done. A result that a limit kept short says
    // when to claim again. Throws Error, and then holds nothing.
    [[nodiscard]] Result claim(const Request& request);
    // See Claims::settle_and_claim(). Call it only while Restrictions::chains_claims.
    [[nodiscard]] std::optional<Result> settle_and_claim(
        claim::FinishedJob finished, const Request& request);
    // Frees the job's slots. `unstarted`: its handler was not and will not be called.
    void finish(
        const Content& job, const claim::Cancellation& signal, bool unstarted, Time now) noexcept;

    // The scheduler must follow these from now on. They may change with each claim and each set_*().
    [[nodiscard]] Restrictions restrictions(Time now) const;

    // Call when a job may have been added or returned to the queue.
    void wake();

    // See Planner.
    bool set_pauses(bool paused, const Names& groups);
    bool set_limits(const Limits& limits, std::shared_ptr<const sql::LimitSql> sql);
    void set_suspended(bool suspended); // the program's own pause
    [[nodiscard]] bool paused() const;
    [[nodiscard]] bool limited() const;
    // Counts a running job against the limits that were set after its claim.
    void adopt(const Content& job, const claim::Cancellation& signal);
    // Returns the free slots to other processes, and waits for that until the deadline.
    void flush(runtime::Deadline deadline) { limiter_.flush(deadline); }

    // Whether a claim has found as many jobs as it asked for since the last call.
    [[nodiscard]] bool take_backlog();

private:
    using Lock = Limiter::Lock;
    class KeyTurns;

    // These need `mutex_`, and release it while they do I/O.
    [[nodiscard]] Result admit(
        Lock& lock, ClaimPlan& plan, const Request& request, claim::ClaimResult claimed);
    [[nodiscard]] bool has_due_jobs(Lock& lock, const claim::Filter& filter);

    // These must be called without `mutex_`.
    [[nodiscard]] claim::ClaimResult claim_jobs(ClaimPlan& plan, const Request& request);
    void load_jobs(claim::ClaimResult& claimed);
    void release(claim::ClaimResult& claimed);

    const claim::Queue& queue_;
    claim::Claims& strategy_;
    const claim::ErrorCallback report_;
    CustomClaim custom_claim_{queue_, strategy_};

    mutable std::mutex mutex_; // guards all that follows, and is never held during I/O
    Planner planner_;
    bool has_backlog_ = false;
    IoTurn::Line searches_;
    std::optional<DueKeys> due_keys_; // used only during a turn of `searches_`
    Limiter limiter_;
};

} // namespace rowq::detail::admission
