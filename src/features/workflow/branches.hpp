// Coordinates the threads, coroutines or processes on which one run of a handler calls steps and waits.
//
// A step stores its value when it ends. If its job were suspended or settled before that, the next run would
// start the step a second time, perhaps beside the first. So this class counts the calls in progress:
// - A wait that cannot be answered blocks. The job suspends once all calls in progress are such waits.
// - The settlement comes after the last call.
//
// A branch that is between two calls may be about to cause what the others wait for. It may also be a helper that
// never ends, and must not hold the worker for good. So the job waits for it only for a while. A suspension that
// *cuts off* such a branch also sets a timer, and the next run waits twice as long. The timer grows faster than
// that, so a job with an endless helper takes an ever smaller share of a worker.
//
// A run can also *halt*: it is suspended or interrupted, or has met an error that the handler must not take
// for the failure of a step. Every later call throws the same exception, which also decides the job's outcome.
// A handler that catches too much can therefore neither go on nor finish its job.
#pragma once

#include "foundation/runtime/timeline.hpp"
#include "storage/sql/workflow/workflow.hpp"

#include <condition_variable>
#include <list>
#include <mutex>
#include <set>

namespace rowq::detail::workflow {

// Does no I/O. Thread safe.
class Branches {
public:
    using Waits = std::vector<sql::Wait>;

    using Time =
        runtime::Time; // of the real timeline, because branches wait for each other's threads

    // How long the job stays awake after a call of a parallel branch, which often has another to make.
    static constexpr std::chrono::milliseconds idle_time{250};

    struct Patience {
        int earlier_cutoffs = 0;  // how many runs in a row have cut off a branch
        Time limit = Time::max(); // suspends before the job times out
        runtime::Duration first =
            std::chrono::seconds(5); // outlasts most requests to other services
    };
    void set_patience(const Patience& patience);

    // Throws what has halted the run, or `closed`.
    void begin_call(const Branch& branch);
    void end_call(const Branch& branch) noexcept;

    // Blocks a call until the job suspends, and throws Suspended. Returns after `look_again` if other calls
    // keep the job awake. Throws Interrupted if the handler has ended, or no longer wants this wait.
    void wait(const Branch& branch, Waits waits, std::chrono::microseconds look_again);

    // Only the first cause counts, and none after close().
    void halt(std::exception_ptr cause) noexcept;
    void suspend(Waits waits);
    [[nodiscard]] std::exception_ptr halted_by() const noexcept;
    [[nodiscard]] Waits waits(Timestamp now) const; // empty unless the job is suspended
    [[nodiscard]] int cutoffs() const;              // the next run's Patience::earlier_cutoffs

    // Refuses further calls, because the handler has ended.
    void close() noexcept;
    // Lets the last call in progress run `action` when it ends. Returns false if there is none.
    [[nodiscard]] bool after_last_call(std::function<void()> action);

private:
    void note_activity(const Branch& branch);
    void note_refused_call(const Branch& branch);
    [[nodiscard]] Time suspension_time(bool has_busy_branch) const;

    mutable std::mutex mutex_; // guards what follows
    const runtime::Timeline timeline_ = runtime::Timeline::real();
    std::condition_variable_any changed_;
    std::size_t calls_ = 0;
    std::list<Waits> blocked_;                      // one element for each call that is in wait()
    std::multiset<std::uint64_t> waiting_branches_; // theirs; kept after the suspension
    Patience patience_;
    Time last_activity_ = {};
    Time awake_until_ = {};
    bool was_inspected_ = false; // Branch::others_are_busy was asked for the suspension
    bool has_cut_off_ = false;
    std::exception_ptr halted_by_;
    Waits waits_;
    bool is_closed_ = false;
    std::function<void()> after_last_call_;
};

} // namespace rowq::detail::workflow
