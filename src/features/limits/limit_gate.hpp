// Applies limits and fairness to the claims of one subscription.
#pragma once

#include "core/engine/consume/loops/consumer.hpp"
#include "features/limits/limiter.hpp"
#include "features/limits/planner.hpp"

#include <functional>
#include <mutex>
#include <optional>
#include <span>
#include <string>

namespace rowq::detail::limits {

// Compares a name with the subscription's queue.
using IsOwnQueue = std::function<bool(const std::string&)>;

// Selects from the limits of a table. Each queue in `with_own_limits` gets a limit per key, if need be without values.
[[nodiscard]] Limits select_limits(
    const claim::Queue& queue, std::vector<Limit> limits, const IsOwnQueue& is_own_queue,
    std::span<const std::string> with_own_limits = {});

// Selects from the limits of single keys that have changed.
[[nodiscard]] std::vector<Limit> fit_own_limits(
    const claim::Queue& queue, std::span<const Limit> changed, const IsOwnQueue& is_own_queue);

// Takes each claim through the steps of the Planner, and does the I/O between them: the Limiter gets
// slots and tokens, DueKeys finds partition keys, and the claim strategy takes the jobs.
class LimitGate final : public admission::Gate {
public:
    using Request = admission::Request;

    // `sender` and `holder_locks` must outlive this object.
    LimitGate(
        admission::ClaimSender& sender, const runtime::Runtime& runtime, HolderLocks& holder_locks,
        std::chrono::milliseconds poll_interval);

    // Every subscription has one.
    [[nodiscard]] static LimitGate& of(consume::Consumer& consumer) {
        return static_cast<LimitGate&>(*consumer.admission().gate());
    }

    void set_collations(sql::Collation of_keys, sql::Collation of_queues); // see Planner
    // Returns whether the limits have changed. Call it through Consumer::change_gate().
    bool set_limits(const Limits& limits, std::shared_ptr<const sql::LimitSql> sql);
    // Likewise, for the result of fit_own_limits(). Call set_limits() afterwards.
    bool set_own_limits(std::span<const Limit> changed);
    [[nodiscard]] std::vector<std::string> queues_with_own_limits() const;
    [[nodiscard]] bool is_limited() const;

    [[nodiscard]] bool is_active() const override { return queue_.table.fair() || is_limited(); }
    [[nodiscard]] Admitted claim(const Request& request, const Names& paused) override;
    [[nodiscard]] Restrictions restrictions(Time now) const override;
    void wake() override;
    // Counts a running job against the limits that were set after its claim.
    void adopt(const Content& job, const claim::Cancellation& signal) override;
    // Frees the job's slots.
    void finish(
        const Content& job, const claim::Cancellation& signal, bool unstarted,
        Time now) noexcept override;
    // Returns the free slots to other processes.
    void flush(runtime::Deadline deadline) override { limiter_.flush(deadline); }

private:
    using Lock = Limiter::Lock;
    class KeyTurns;

    // These need `mutex_`, and release it while they do I/O.
    [[nodiscard]] Admitted admit(
        Lock& lock, ClaimPlan& plan, const Request& request, claim::ClaimResult claimed);
    [[nodiscard]] bool has_due_jobs(Lock& lock, const claim::Filter& filter);

    // This must be called without `mutex_`.
    [[nodiscard]] claim::ClaimResult claim_jobs(ClaimPlan& plan, const Request& request);

    admission::ClaimSender& sender_;
    const claim::Queue& queue_ = sender_.queue();
    claim::Claims& strategy_ = sender_.strategy();

    mutable std::mutex mutex_; // guards all that follows, and is never held during I/O
    Planner planner_;
    IoTurn::Line searches_;
    std::optional<DueKeys> due_keys_; // used only during a turn of `searches_`
    Limiter limiter_;
};

} // namespace rowq::detail::limits
