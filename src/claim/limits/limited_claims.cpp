#include "claim/limits/limited_claims.hpp"

#include "claim/fair/key_quota.hpp"
#include "claim/forwarding_claims.hpp"
#include "claim/schema_tracker.hpp"

#include <algorithm>
#include <array>
#include <atomic>
#include <utility>
#include <vector>

namespace rowq::detail::claim {

namespace {

// While a limit holds the queue back, how often to check that any job is waiting at all.
constexpr std::chrono::milliseconds waiting_jobs_check_interval{1'000};

// Asks for another claim when one of this subscription's jobs ends, or at the latest at `retry_at`.
void mark_held_back(ClaimResult& claimed, Limiter::Time retry_at) {
    claimed.blocked = true;
    if (!claimed.rescan_at || retry_at < *claimed.rescan_at) claimed.rescan_at = retry_at;
}

// Applies the per-key limit during one claim.
class LimitedKeys final : public KeyQuota {
public:
    LimitedKeys(Limiter& limiter, db::Kind kind) noexcept : limiter_(limiter), kind_(kind) {}

    std::size_t allowance(const Key& key, std::size_t wanted) override {
        if (!key) return wanted;
        reservation_ = limiter_.reserve(key_bucket(kind_, *key), wanted);
        const auto& grant = reservation_.grant;
        if (grant.jobs == 0) retry_at_ = std::min(retry_at_, grant.retry_at);
        return static_cast<std::size_t>(grant.jobs);
    }

    void claimed(
        const Key& key, std::size_t,
        std::span<const std::unique_ptr<ClaimedJob>> jobs) noexcept override {
        if (!key) return;
        for (const auto& job : jobs) jobs_.push_back(job->signal);
        if (!limiter_.confirm(reservation_, jobs)) lost_slots_ = true;
    }

    // Frees the slots and tokens of the jobs that are not among `kept`. A custom fetch can fail or drop jobs
    // after they were claimed.
    void keep_only(std::span<const std::unique_ptr<ClaimedJob>> kept) noexcept {
        for (const auto& signal : jobs_) {
            if (std::ranges::none_of(kept, [&](const auto& job) { return job->signal == signal; }))
                limiter_.finish(*signal, true);
        }
    }

    // When the first of the keys that were held back may have room; Time::max() if none was.
    [[nodiscard]] Limiter::Time retry_at() const noexcept { return retry_at_; }
    [[nodiscard]] bool lost_slots() const noexcept { return lost_slots_; }

private:
    Limiter& limiter_;
    db::Kind kind_;
    Limiter::Reservation reservation_;
    std::vector<std::shared_ptr<Cancellation>> jobs_; // those that got a slot
    Limiter::Time retry_at_ = Limiter::Time::max();
    bool lost_slots_ = false;
};

class LimitedClaims final : public ForwardingClaims {
public:
    LimitedClaims(const Queue& queue, Limiter& limiter, std::unique_ptr<Claims> claims)
        : ForwardingClaims(std::move(claims)), queue_(queue), limiter_(limiter) {}

    ClaimResult claim(const ClaimRequest& request) override {
        if (!limiter_.active()) return inner().claim(request);
        const auto limits = limiter_.limits();
        if (!limits.problem.empty()) throw Error(ErrorCode::invalid_config, limits.problem);
        const bool per_key = limits.per_key.has_value();
        return limits.whole_queue ? claim_in_queue_limit(request, per_key)
                                  : claim_in_key_limit(request, per_key);
    }

    std::optional<ClaimResult> settle_and_claim(
        FinishedJob finished, std::stop_token stop) override {
        if (limiter_.active())
            return Claims::settle_and_claim(std::move(finished), std::move(stop));
        return inner().settle_and_claim(std::move(finished), std::move(stop));
    }

private:
    using Time = Limiter::Time;

    [[nodiscard]] ClaimResult claim_in_queue_limit(ClaimRequest request, bool per_key);
    [[nodiscard]] ClaimResult claim_in_key_limit(ClaimRequest request, bool per_key);
    [[nodiscard]] ClaimResult hold_back(Time retry_at);
    [[nodiscard]] bool has_due_jobs() const;
    [[nodiscard]] ClaimResult release_all(ClaimResult claimed);

    const Queue& queue_;
    Limiter& limiter_;
    std::atomic<Time> jobs_wait_until_{}; // due jobs are assumed to exist until then
};

ClaimResult LimitedClaims::claim_in_queue_limit(ClaimRequest request, bool per_key) {
    const auto reservation = limiter_.reserve(queue_bucket, request.limit);
    if (reservation.grant.jobs == 0) return hold_back(reservation.grant.retry_at);
    request.limit = static_cast<std::size_t>(reservation.grant.jobs);
    ClaimResult claimed;
    try {
        claimed = claim_in_key_limit(std::move(request), per_key);
    } catch (...) {
        static_cast<void>(limiter_.confirm(reservation, {}));
        throw;
    }
    if (limiter_.confirm(reservation, claimed.rows)) return claimed;
    return release_all(std::move(claimed));
}

ClaimResult LimitedClaims::claim_in_key_limit(ClaimRequest request, bool per_key) {
    if (!per_key) return inner().claim(request);
    LimitedKeys keys(limiter_, queue_.database.kind());
    request.quota = &keys;
    ClaimResult claimed;
    try {
        claimed = inner().claim(request);
    } catch (...) {
        keys.keep_only({});
        throw;
    }
    keys.keep_only(claimed.rows);
    if (keys.lost_slots()) return release_all(std::move(claimed));
    if (keys.retry_at() != Time::max()) mark_held_back(claimed, keys.retry_at());
    return claimed;
}

// An empty queue is reported as such, so that the subscription can idle or finish its drain.
ClaimResult LimitedClaims::hold_back(Time retry_at) {
    ClaimResult claimed;
    if (const Time now = Time::clock::now(); now >= jobs_wait_until_.load()) {
        if (!has_due_jobs()) return claimed;
        jobs_wait_until_ = now + waiting_jobs_check_interval;
    }
    claimed.rescan_at = Time::max();
    mark_held_back(claimed, std::min(retry_at, jobs_wait_until_.load()));
    return claimed;
}

bool LimitedClaims::has_due_jobs() const {
    auto inputs = queue_.inputs();
    inputs.ids = queue_.dialect.list_of(std::array{Id(queue_.name)});
    return retry_on_schema_change(queue_, [&] {
        const std::array calls{query::bind(queue_.plan.inspection.due_queues, inputs)};
        const db::Limits limits{.lock = std::chrono::milliseconds(250)};
        const auto due = queue_.gate->run([&] { return queue_.database.read(calls, limits); });
        return due.front().rows() > 0;
    });
}

ClaimResult LimitedClaims::release_all(ClaimResult claimed) {
    for (const auto& job : claimed.rows) limiter_.finish(*job->signal, true);
    for (const auto& job : claimed.rows) inner().release(*job, true);
    ClaimResult none;
    none.full = true;
    return none;
}

} // namespace

std::unique_ptr<Claims> limited_claims(
    const Queue& queue, Limiter& limiter, std::unique_ptr<Claims> claims) {
    return std::make_unique<LimitedClaims>(queue, limiter, std::move(claims));
}

} // namespace rowq::detail::claim
