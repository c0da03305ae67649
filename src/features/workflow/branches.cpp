#include "features/workflow/branches.hpp"

#include <algorithm>
#include <map>

namespace rowq::detail::workflow {

namespace {

constexpr int max_cutoffs =
    12; // after these, a run waits for 6 hours, and the timer for half a year
constexpr std::chrono::milliseconds inspection_interval{100};

// Returns waits that end no later than those of any one branch. For a branch that needs all of several
// jobs, one of them stands in. If others are still pending then, the job only suspends again.
Branches::Waits merged_waits(const std::list<Branches::Waits>& branches) {
    if (branches.size() == 1) return branches.front();
    std::map<std::string, sql::Wait> by_owner;
    for (const auto& waits : branches) {
        for (const auto& wait : waits) {
            if (wait.relation == sql::Wait::Relation::awaits && &wait != &waits.back()) continue;
            auto& kept = by_owner.try_emplace(wait.owner, wait).first->second;
            if (wait.until && (!kept.until || wait.until < kept.until)) kept.until = wait.until;
            kept.relation = sql::Wait::Relation::awaits_any;
        }
    }
    Branches::Waits all;
    for (auto& one : by_owner) all.push_back(std::move(one.second));
    return all;
}

} // namespace

void Branches::begin_call(const Branch& branch) {
    const std::lock_guard lock(mutex_);
    if (!waits_.empty() && !is_closed_) note_refused_call(branch);
    if (halted_by_) std::rethrow_exception(halted_by_);
    if (is_closed_)
        throw Error(
            ErrorCode::closed,
            "the job's handler has ended, so it can have no more steps or waits");
    ++calls_;
    note_activity(branch);
}

void Branches::end_call(const Branch& branch) noexcept {
    std::unique_lock lock(mutex_);
    note_activity(branch);
    if (--calls_ == blocked_.size()) changed_.notify_all();
    const auto action = calls_ == 0 ? std::exchange(after_last_call_, nullptr) : nullptr;
    lock.unlock();
    if (action) action();
}

void Branches::set_patience(const Patience& patience) {
    const std::lock_guard lock(mutex_);
    patience_ = patience;
    patience_.earlier_cutoffs = std::clamp(patience.earlier_cutoffs, 0, max_cutoffs);
}

void Branches::note_activity(const Branch& branch) {
    last_activity_ = timeline_.now();
    if (branch.id != Branch::main || calls_ > 1) awake_until_ = last_activity_ + idle_time;
}

// A thread cannot be inspected, so only its next call shows that it was busy. Other calls come from
// code that reacts to the suspension.
void Branches::note_refused_call(const Branch& branch) {
    const bool was_idle =
        waiting_branches_.contains(branch.id) || (was_inspected_ && branch.others_are_busy);
    has_cut_off_ |= !was_idle && !branch.is_in_catch;
}

Branches::Time Branches::suspension_time(bool has_busy_branch) const {
    if (!has_busy_branch && patience_.earlier_cutoffs == 0) return awake_until_;
    return std::min(
        last_activity_ + patience_.first * (1U << static_cast<unsigned>(patience_.earlier_cutoffs)),
        patience_.limit);
}

void Branches::wait(const Branch& branch, Waits waits, std::chrono::microseconds look_again) {
    const auto return_at = timeline_.now() + look_again;
    std::unique_lock lock(mutex_);
    const auto own = blocked_.insert(blocked_.end(), std::move(waits));
    waiting_branches_.insert(branch.id);
    const auto is_over = [&] { return halted_by_ || is_closed_ || branch.stop.stop_requested(); };
    const auto all_are_blocked = [&] { return calls_ == blocked_.size(); };
    while (!is_over() && timeline_.now() < return_at) {
        if (!all_are_blocked()) {
            timeline_.deadline(return_at).wait(
                changed_, lock, branch.stop, [&] { return is_over() || all_are_blocked(); });
            continue;
        }
        const auto activity = last_activity_;
        const auto calls = calls_;
        const bool decides =
            timeline_.now() >= suspension_time(false) && std::next(own) == blocked_.end();
        lock.unlock();
        const bool is_busy = decides && branch.others_are_busy && branch.others_are_busy(calls);
        lock.lock();
        if (is_over() || !all_are_blocked() || activity != last_activity_) continue;
        if (const auto now = timeline_.now(); !decides || now < suspension_time(is_busy)) {
            const auto next = awake_until_ > now ? awake_until_ : now + inspection_interval;
            timeline_.deadline(std::min(next, return_at))
                .wait(changed_, lock, branch.stop, is_over);
            continue;
        }
        waits_ = merged_waits(blocked_);
        was_inspected_ = branch.others_are_busy != nullptr;
        has_cut_off_ = is_busy;
        halted_by_ = std::make_exception_ptr(Suspended());
        changed_.notify_all();
    }
    blocked_.erase(own);
    if (!halted_by_) waiting_branches_.erase(waiting_branches_.find(branch.id));
    if (halted_by_) std::rethrow_exception(halted_by_);
    if (is_over()) throw Interrupted();
}

void Branches::halt(std::exception_ptr cause) noexcept {
    const std::lock_guard lock(mutex_);
    if (!halted_by_ && !is_closed_) halted_by_ = std::move(cause);
    changed_.notify_all();
}

void Branches::suspend(Waits waits) {
    const std::lock_guard lock(mutex_);
    waits_ = std::move(waits);
    halted_by_ = std::make_exception_ptr(Suspended());
}

std::exception_ptr Branches::halted_by() const noexcept {
    const std::lock_guard lock(mutex_);
    return halted_by_;
}

Branches::Waits Branches::waits(Timestamp now) const {
    const std::lock_guard lock(mutex_);
    if (!has_cut_off_) return waits_;
    const std::chrono::seconds pause(
        (1U << (2U * static_cast<unsigned>(patience_.earlier_cutoffs))) - 1);
    return merged_waits(
        {waits_,
         {{.owner = sql::owner::of(sql::owner::sleep, "unfinished branch"),
           .until = now + pause}}});
}

int Branches::cutoffs() const {
    const std::lock_guard lock(mutex_);
    return has_cut_off_ ? patience_.earlier_cutoffs + 1 : 0;
}

void Branches::close() noexcept {
    const std::lock_guard lock(mutex_);
    is_closed_ = true;
    changed_.notify_all();
}

bool Branches::after_last_call(std::function<void()> action) {
    const std::lock_guard lock(mutex_);
    if (calls_ > 0) after_last_call_ = std::move(action);
    return calls_ > 0;
}

} // namespace rowq::detail::workflow
