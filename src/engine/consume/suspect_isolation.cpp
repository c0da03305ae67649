#include "engine/consume/suspect_isolation.hpp"

#include <algorithm>
#include <utility>

namespace rowq::detail::consume {

namespace {

// Most jobs end within this time, and the process claims nothing while it waits for the rest.
constexpr std::chrono::seconds max_drain_time{10};

// A member may be unable to use its turn, because of a limit, an outage or a lack of free workers.
// This is ample time for a claim, and bounds the delay of the other queues.
constexpr std::chrono::seconds max_time_between_suspects{5};

// A queue whose next job is a suspect stands still while another suspect has its last attempt. That
// handler may hang, so even this wait needs an end.
constexpr std::chrono::hours max_wait_for_last_attempt{1};

constexpr std::chrono::milliseconds isolation_check_interval{25};

} // namespace

SuspectIsolation::Member::Member(
    std::shared_ptr<SuspectIsolation> shared, std::chrono::milliseconds max_duration)
    : shared_(std::move(shared)), max_duration_(max_duration) {
    const std::lock_guard lock(shared_->mutex_);
    shared_->members_.push_back(this);
}

SuspectIsolation::Member::~Member() {
    withdraw();
    end_turn();
    const std::lock_guard lock(shared_->mutex_);
    std::erase(shared_->members_, this);
    if (shared_->members_.empty()) shared_->active_until_ = Time{};
}

void SuspectIsolation::Member::request(Time now) {
    auto& all = *shared_;
    const std::lock_guard lock(all.mutex_);
    has_request_ = true;
    if (now >= all.active_until_.load()) {
        all.turn_.reset();
        all.begin(now, max_duration_);
    } else if (!all.turn_ && now >= all.next_turn_by_) { // the other members are running jobs again
        all.drain_until_ = now + max_drain_time;
    }
    all.next_turn_by_ = std::max(now, all.drain_until_) + max_time_between_suspects;
}

void SuspectIsolation::Member::give_up(Time now) {
    auto& all = *shared_;
    const std::lock_guard lock(all.mutex_);
    if (now < all.deadline_) {
        if (all.turn_) return; // another suspect is being isolated
        // One overtaken suspect needs only a few claims.
        all.deadline_ = now;
        all.active_until_ = now + max_time_between_suspects;
    }
    all.has_given_up_ = true;
}

void SuspectIsolation::Member::restart(Time now) {
    auto& all = *shared_;
    const std::lock_guard lock(all.mutex_);
    if (now >= std::max(all.deadline_, all.last_attempt_runs_until())) all.active_until_ = Time{};
}

void SuspectIsolation::Member::withdraw() {
    if (!has_request_) return;
    const std::lock_guard lock(shared_->mutex_);
    has_request_ = false;
    shared_->finish_if_unused();
}

bool SuspectIsolation::Member::is_restricted(Time now) const {
    if (is_unaffected(now)) return false;
    const std::lock_guard lock(shared_->mutex_);
    return now < blocked_until() || (has_request_ && now < shared_->deadline_);
}

SuspectIsolation::Time SuspectIsolation::Member::blocked_until() const noexcept {
    const auto& all = *shared_;
    if (!has_request_) {
        const bool suspect_runs = all.turn_ && all.turn_->use != Turn::Use::claim;
        return std::min(
            all.deadline_, std::max(all.next_turn_by_, suspect_runs ? all.turn_->until : Time{}));
    }
    Time time = all.turn_ ? all.turn_->until : Time{};
    for (const Member* member : all.members_)
        time = std::max(time, std::min(member->busy_until_.load(), all.drain_until_));
    return std::max(std::min(time, all.deadline_), all.last_attempt_runs_until());
}

SuspectIsolation::Time SuspectIsolation::Member::next_claim_time(Time now) const {
    if (is_unaffected(now)) return {};
    const std::lock_guard lock(shared_->mutex_);
    const Time time = blocked_until();
    return shared_->members_.size() > 1 ? std::min(time, now + isolation_check_interval) : time;
}

// A member whose request has outlived the deadline gets one unguarded claim, however late. Otherwise
// a limit that allows few claims would make it release the same suspect again and again.
std::optional<SuspectIsolation::ClaimMode> SuspectIsolation::Member::begin_claim(Time now) {
    if (is_unaffected(now)) return ClaimMode::guarded;
    const std::lock_guard lock(shared_->mutex_);
    if (is_unaffected(now)) return ClaimMode::guarded; // another member has just finished
    if (now < blocked_until()) return std::nullopt;
    if (now < shared_->last_attempt_runs_until()) return ClaimMode::guarded;
    if (now >= shared_->deadline_) return ClaimMode::unguarded;
    if (has_request_ && now >= shared_->next_turn_by_) {
        // The other members are running jobs again, so the suspect needs a new request.
        has_request_ = false;
        shared_->finish_if_unused();
    }
    if (!has_request_) return ClaimMode::guarded;
    shared_->turn_ = Turn{this};
    return ClaimMode::isolated;
}

// For a last attempt, the member withdraws its request. So its ordinary jobs wait only until the
// deadline, and the other members may get to claim before its next suspect.
void SuspectIsolation::Member::suspect_starts(bool is_last_attempt, Time now) {
    const std::lock_guard lock(shared_->mutex_);
    if (!has_turn()) return;
    if (!is_last_attempt) {
        shared_->turn_ = Turn{this, Time::max(), Turn::Use::suspect};
        return;
    }
    has_request_ = false;
    shared_->turn_ = Turn{this, now + max_wait_for_last_attempt, Turn::Use::last_attempt};
    shared_->active_until_ = now + max_wait_for_last_attempt;
}

void SuspectIsolation::Member::limit_turn(Time time) {
    auto& all = *shared_;
    const std::lock_guard lock(all.mutex_);
    if (!has_turn()) return;
    // The suspects that have waited for a last attempt must not find the deadline passed.
    if (all.turn_->use == Turn::Use::last_attempt) all.begin(time, max_duration_);
    all.turn_->until = time;
    all.next_turn_by_ = std::max(time, all.drain_until_) + max_time_between_suspects;
}

void SuspectIsolation::Member::end_turn() {
    const std::lock_guard lock(shared_->mutex_);
    if (!has_turn()) return;
    shared_->turn_.reset();
    shared_->finish_if_unused();
}

void SuspectIsolation::begin(Time now, std::chrono::milliseconds max_duration) noexcept {
    drain_until_ = now + max_drain_time;
    deadline_ = now + max_duration;
    active_until_ = deadline_ + max_duration;
    has_given_up_ = false;
}

SuspectIsolation::Time SuspectIsolation::last_attempt_runs_until() const noexcept {
    return turn_ && turn_->use == Turn::Use::last_attempt ? turn_->until : Time{};
}

// After giving up, the unguarded period runs its course, so that all remaining suspects start.
void SuspectIsolation::finish_if_unused() noexcept {
    if (!has_given_up_ && !turn_ && std::ranges::none_of(members_, &Member::has_request_))
        active_until_ = deadline_ = Time{};
}

} // namespace rowq::detail::consume
