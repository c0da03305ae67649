#include "features/workflow/call_gate.hpp"

#include <fmt/format.h>

#include <utility>

namespace rowq::detail::workflow {

void CallGate::enter(const CallName& call) {
    const std::lock_guard lock(mutex_);
    if (open_ && !halted_by_ && !is_closed_)
        halted_by_ = std::make_exception_ptr(JobFailure(
            fmt::format(
                "{} has begun during {}, but a job's steps and waits are one sequence: put them "
                "one after the other. To run steps at once, pass them to one call of parallel(), "
                "or in a script to \"rowq step --each\". For branches with several steps, push child jobs",
                call.described(), open_->described()),
            dead_letter()));
    if (halted_by_) std::rethrow_exception(halted_by_);
    if (is_closed_)
        throw Error(
            ErrorCode::closed,
            "the job's handler has ended, so it can have no more steps or waits");
    open_ = call;
}

void CallGate::leave() noexcept {
    std::unique_lock lock(mutex_);
    open_.reset();
    const auto action = std::exchange(after_open_call_, nullptr);
    lock.unlock();
    if (action) action();
}

std::optional<CallName> CallGate::open_call() const {
    const std::lock_guard lock(mutex_);
    return open_;
}

void CallGate::halt(std::exception_ptr cause) noexcept {
    const std::lock_guard lock(mutex_);
    if (!halted_by_ && !is_closed_) halted_by_ = std::move(cause);
}

void CallGate::suspend(Waits waits) {
    const std::lock_guard lock(mutex_);
    if (halted_by_ || is_closed_) return;
    waits_ = std::move(waits);
    halted_by_ = std::make_exception_ptr(Suspended());
}

std::exception_ptr CallGate::halted_by() const noexcept {
    const std::lock_guard lock(mutex_);
    return halted_by_;
}

void CallGate::throw_if_halted() const {
    if (const auto cause = halted_by()) std::rethrow_exception(cause);
}

CallGate::Waits CallGate::waits() const {
    const std::lock_guard lock(mutex_);
    return waits_;
}

void CallGate::close() noexcept {
    const std::lock_guard lock(mutex_);
    is_closed_ = true;
}

bool CallGate::admits_work() const noexcept {
    const std::lock_guard lock(mutex_);
    return !halted_by_ && !is_closed_;
}

bool CallGate::after_open_call(std::function<void()> action) {
    const std::lock_guard lock(mutex_);
    if (open_) after_open_call_ = std::move(action);
    return open_.has_value();
}

} // namespace rowq::detail::workflow
