// The lease renewer's timer thread and the threads that run its tasks.
#include "claim/lease/lease_renewer.hpp"

#include <algorithm>
#include <chrono>
#include <system_error>

namespace rowq::detail::claim {

using namespace std::chrono_literals;

namespace {

// Maximum number of threads per Task. Further due work waits for one of them to become free.
constexpr std::size_t max_visitors = 8;

} // namespace

LeaseRenewer::LeaseRenewer(const Clock& clock) : clock_(clock), thread_([this] { run(); }) {}

LeaseRenewer::~LeaseRenewer() {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
    changed_.notify_all();
}

void LeaseRenewer::enter(const LeaseSet& line) {
    const std::lock_guard lock(mutex_);
    max_sleep_ = std::min<std::chrono::microseconds>(max_sleep_, line.queue_.lease / 8);
}

void LeaseRenewer::expect(LeaseSet& line, Task task, Timestamp at) {
    const std::lock_guard lock(mutex_);
    auto& expected = line.expected_[static_cast<std::size_t>(task)];
    auto& agenda = plan(task).agenda;
    agenda.erase({expected, &line});
    expected = at;
    agenda.emplace(at, &line);
    if (plan(task).next() == at) changed_.notify_all();
}

void LeaseRenewer::strike(LeaseSet& line) noexcept {
    const std::lock_guard lock(mutex_);
    for (std::size_t i = 0; i < plans_.size(); ++i)
        plans_[i].agenda.erase({line.expected_[i].exchange(Timestamp::max()), &line});
}

void LeaseRenewer::leave(LeaseSet& line) noexcept {
    Lock lock(mutex_);
    left_.wait(lock, [&] { return line.visits_ == 0; });
}

void LeaseRenewer::run() {
    Lock lock(mutex_);
    while (!stopping_) {
        auto next = Timestamp::max();
        for (const auto task : {Task::renew, Task::report_expiries}) {
            if (plan(task).visitors == max_visitors) continue; // running threads pick up the work
            if (LeaseSet* line = take_due(task)) {
                send_visitor(task, line, lock);
                next = Timestamp::min();
            }
            next = std::min(next, plan(task).next());
        }
        if (next != Timestamp::min()) sleep_until(lock, next);
    }
}

void LeaseRenewer::send_visitor(Task task, LeaseSet* line, Lock& lock) {
    std::erase_if(visitors_, [](const auto& visitor) {
        return visitor.wait_for(0s) == std::future_status::ready;
    });
    ++plan(task).visitors;
    try {
        visitors_.push_back(
            std::async(std::launch::async, [this, task, line] { visit(task, line); }));
    } catch (const std::system_error&) { // cannot start a thread: run the task on this one
        lock.unlock();
        visit(task, line);
        lock.lock();
    }
}

void LeaseRenewer::visit(Task task, LeaseSet* line) {
    while (line != nullptr) {
        if (task == Task::renew)
            line->renew();
        else
            line->report_expiries();
        const std::lock_guard lock(mutex_);
        if (--line->visits_ == 0) left_.notify_all();
        line = take_due(task);
        if (line == nullptr && plan(task).visitors-- == max_visitors) changed_.notify_all();
    }
}

// Removes and returns the next due LeaseSet, or null if none is due. The set reschedules itself.
LeaseRenewer::LeaseSet* LeaseRenewer::take_due(Task task) {
    auto& agenda = plan(task).agenda;
    if (agenda.empty() || plan(task).next() > clock_.now()) return nullptr;
    LeaseSet* line = agenda.begin()->second;
    agenda.erase(agenda.begin());
    line->expected_[static_cast<std::size_t>(task)] = Timestamp::max();
    ++line->visits_;
    return line;
}

// Waits for a wall-clock time using the steady clock. Returns after `max_sleep_` at the latest, so
// that a jump of the wall clock is noticed.
void LeaseRenewer::sleep_until(Lock& lock, Timestamp instant) {
    if (instant == Timestamp::max()) return changed_.wait(lock);
    const auto wait = std::min<std::chrono::microseconds>(instant - clock_.now(), max_sleep_);
    changed_.wait_for(lock, wait);
}

} // namespace rowq::detail::claim
