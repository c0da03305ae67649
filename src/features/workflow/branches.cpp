#include "features/workflow/branches.hpp"

#include <algorithm>
#include <map>

namespace rowq::detail::workflow {

namespace {

// Returns waits that end no later than those of any one branch. For a branch that needs all of several
// jobs, one of them stands in. If others are still pending then, the job only suspends again.
Branches::Waits merged_waits(const std::list<Branches::Waits>& branches) {
    if (branches.size() == 1) return branches.front();
    std::map<std::string, sql::Wait> by_scope;
    for (const auto& waits : branches) {
        for (const auto& wait : waits) {
            if (wait.relation == sql::Wait::Relation::awaits && &wait != &waits.back()) continue;
            auto& kept = by_scope.try_emplace(wait.scope, wait).first->second;
            if (wait.until && (!kept.until || wait.until < kept.until)) kept.until = wait.until;
            kept.relation = sql::Wait::Relation::awaits_any;
        }
    }
    Branches::Waits all;
    for (auto& one : by_scope) all.push_back(std::move(one.second));
    return all;
}

} // namespace

void Branches::begin_call(const Branch& branch) {
    const std::lock_guard lock(mutex_);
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

void Branches::expect_branch() {
    const std::lock_guard lock(mutex_);
    awake_until_ = Steady::now() + idle_time;
}

void Branches::note_activity(const Branch& branch) {
    if (branch.id != Branch::main || calls_ > 1) awake_until_ = Steady::now() + idle_time;
}

void Branches::wait(const Branch& branch, Waits waits, std::chrono::microseconds look_again) {
    const auto return_at = Steady::now() + look_again;
    std::unique_lock lock(mutex_);
    const auto own = blocked_.insert(blocked_.end(), std::move(waits));
    const auto is_over = [&] { return halted_by_ || is_closed_ || branch.stop.stop_requested(); };
    const auto all_are_blocked = [&] { return calls_ == blocked_.size(); };
    while (!is_over() && Steady::now() < return_at) {
        if (!all_are_blocked()) {
            changed_.wait_until(
                lock, branch.stop, return_at, [&] { return is_over() || all_are_blocked(); });
        } else if (const auto until = std::min(awake_until_, return_at);
                   Steady::now() < awake_until_) {
            changed_.wait_until(lock, branch.stop, until, is_over);
        } else {
            waits_ = merged_waits(blocked_);
            halted_by_ = std::make_exception_ptr(Suspended());
            changed_.notify_all();
        }
    }
    blocked_.erase(own);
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

Branches::Waits Branches::waits() const {
    const std::lock_guard lock(mutex_);
    return waits_;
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
