// Admits one step or wait of a run at a time, and none after the run has halted or its handler has ended.
//
// A step stores its value when it ends. If its job were settled before that, the next run would start the step a
// second time, perhaps beside the first. So the settlement comes after the open call.
//
// A run *halts* when it is suspended or interrupted, breaks a rule, or meets an error that the handler must not take
// for the failure of a step. Every later call throws the same exception, which also decides the job's outcome.
// A handler that catches too much can therefore neither go on nor finish its job.
#pragma once

#include "features/workflow/record.hpp"

#include <mutex>

namespace rowq::detail::workflow {

// Does no I/O. Thread safe.
class CallGate {
public:
    using Waits = std::vector<sql::Wait>;

    // Throws what has halted the run, or `closed`. If another call is open, it halts the run first.
    void enter(const CallName& call);
    void leave() noexcept;
    [[nodiscard]] std::optional<CallName> open_call() const;

    // Only the first cause counts, and none after close().
    void halt(std::exception_ptr cause) noexcept;
    void suspend(Waits waits);
    [[nodiscard]] std::exception_ptr halted_by() const noexcept;
    void throw_if_halted() const;
    [[nodiscard]] Waits waits() const; // empty unless suspend() has halted the run

    // Refuses further calls, because the handler has ended.
    void close() noexcept;
    [[nodiscard]] bool admits_work() const noexcept; // false after halt() or close()
    // Lets the open call run `action` when it ends. Returns false if there is none.
    [[nodiscard]] bool after_open_call(std::function<void()> action);

private:
    mutable std::mutex mutex_; // guards what follows
    std::optional<CallName> open_;
    std::exception_ptr halted_by_;
    Waits waits_;
    bool is_closed_ = false;
    std::function<void()> after_open_call_;
};

} // namespace rowq::detail::workflow
