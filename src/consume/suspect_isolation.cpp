#include "consume/suspect_isolation.hpp"

#include <algorithm>
#include <utility>

namespace rowq::detail::consume {

namespace {

// Most jobs end within this time, and the process claims nothing while it waits for the rest.
constexpr std::chrono::seconds max_drain_time{10};

// A member may be unable to use its turn, because of a limit, an outage or a lack of free workers.
// This is ample time for a claim, and bounds the delay of the other queues.
constexpr std::chrono::seconds max_time_between_suspects{5};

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
    if (shared_->members_.empty()) shared_->finish();
}

void SuspectIsolation::Member::request(Time since, Time now) {
    auto& all = *shared_;
    const std::lock_guard lock(all.mutex_);
    has_request_ = true;
    if (now >= all.unguarded_until_.load()) {
        all.turn_.reset();
        all.drain_until_ = since + max_drain_time;
        all.set_deadline(std::max(now, since + max_duration_), max_duration_);
    }
    all.next_turn_by_ = std::max(now, all.drain_until_) + max_time_between_suspects;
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
    return now < (has_request_ ? shared_->deadline_ : blocked_until());
}

SuspectIsolation::Time SuspectIsolation::Member::blocked_until() const noexcept {
    const auto& all = *shared_;
    Time time = all.turn_ && (has_request_ || all.turn_->runs_suspect) ? all.turn_->until : Time{};
    if (has_request_) {
        for (const Member* member : all.members_)
            time = std::max(time, std::min(member->busy_until_.load(), all.drain_until_));
    } else {
        time = std::max(time, all.next_turn_by_);
    }
    return std::min(time, all.deadline_);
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
    if (now >= shared_->deadline_) {
        shared_->has_given_up_ = true;
        return ClaimMode::unguarded;
    }
    if (!has_request_) return ClaimMode::guarded;
    shared_->turn_ = Turn{this};
    return ClaimMode::isolated;
}

void SuspectIsolation::Member::suspect_starts(bool renews_deadline, Time now) {
    auto& all = *shared_;
    const std::lock_guard lock(all.mutex_);
    if (!all.turn_ || all.turn_->owner != this) return;
    all.turn_->runs_suspect = true;
    if (renews_deadline)
        all.set_deadline(std::max(all.deadline_, now + max_duration_), max_duration_);
}

void SuspectIsolation::Member::limit_turn(Time time) {
    auto& all = *shared_;
    const std::lock_guard lock(all.mutex_);
    if (!all.turn_ || all.turn_->owner != this) return;
    all.turn_->until = time;
    all.next_turn_by_ = time + max_time_between_suspects;
}

void SuspectIsolation::Member::end_turn() {
    auto& all = *shared_;
    const std::lock_guard lock(all.mutex_);
    if (!all.turn_ || all.turn_->owner != this) return;
    all.turn_.reset();
    all.finish_if_unused();
}

void SuspectIsolation::set_deadline(
    Time deadline, std::chrono::milliseconds max_duration) noexcept {
    deadline_ = deadline;
    has_given_up_ = false;
    unguarded_until_ = deadline + max_duration;
}

// An unguarded period that has begun runs its course, so that all remaining suspects start.
void SuspectIsolation::finish_if_unused() noexcept {
    if (!has_given_up_ && !turn_ && std::ranges::none_of(members_, &Member::has_request_)) finish();
}

void SuspectIsolation::finish() noexcept { set_deadline({}, {}); }

} // namespace rowq::detail::consume
