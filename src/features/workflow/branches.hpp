// Coordinates the threads, coroutines or processes on which one run of a handler calls steps and waits.
//
// A step stores its value when it ends. If its job were suspended or settled before that, the next run would
// start the step a second time, perhaps beside the first. So this class counts the calls in progress:
// - A wait that cannot be answered blocks. The job suspends once all calls in progress are such waits.
// - The settlement comes after the last call.
//
// A run can also *halt*: it is suspended or interrupted, or has met an error that the handler must not take
// for the failure of a step. Every later call throws the same exception, which also decides the job's outcome.
// A handler that catches too much can therefore neither go on nor finish its job.
#pragma once

#include "storage/sql/workflow/workflow.hpp"

#include <condition_variable>
#include <list>
#include <mutex>

namespace rowq::detail::workflow {

// Does no I/O. Thread safe.
class Branches {
public:
    using Waits = std::vector<sql::Wait>;

    // rowq does not see a branch that is between two calls. So after each sign of a parallel branch, the job
    // stays awake for this long. That is about ten times what a shell needs to start its next `rowq step`.
    static constexpr std::chrono::milliseconds idle_time{250};

    // Throws what has halted the run, or `closed`.
    void begin_call(const Branch& branch);
    void end_call(const Branch& branch) noexcept;
    void expect_branch();

    // Blocks a call until the job suspends, and throws Suspended. Returns after `look_again` if other calls
    // keep the job awake. Throws Interrupted if the handler has ended, or no longer wants this wait.
    void wait(const Branch& branch, Waits waits, std::chrono::microseconds look_again);

    // Only the first cause counts, and none after close().
    void halt(std::exception_ptr cause) noexcept;
    void suspend(Waits waits);
    [[nodiscard]] std::exception_ptr halted_by() const noexcept;
    [[nodiscard]] Waits waits() const; // empty unless the job is suspended

    // Refuses further calls, because the handler has ended.
    void close() noexcept;
    // Lets the last call in progress run `action` when it ends. Returns false if there is none.
    [[nodiscard]] bool after_last_call(std::function<void()> action);

private:
    using Steady = std::chrono::steady_clock;

    void note_activity(const Branch& branch);

    mutable std::mutex mutex_; // guards what follows
    std::condition_variable_any changed_;
    std::size_t calls_ = 0;
    std::list<Waits> blocked_; // one element for each call that is in wait()
    Steady::time_point awake_until_ = {};
    std::exception_ptr halted_by_;
    Waits waits_;
    bool is_closed_ = false;
    std::function<void()> after_last_call_;
};

} // namespace rowq::detail::workflow
