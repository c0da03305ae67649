// Periodic and timed work. Steps that are due together take turns on one thread, which keeps an idle process
// asleep. If a step blocks, the others move to further threads.
#pragma once

#include "core/foundation/base/backoff.hpp"
#include "core/foundation/runtime/timer_queue.hpp"

#include <functional>
#include <memory>
#include <mutex>
#include <stop_token>
#include <string>
#include <thread>

namespace rowq::detail::runtime {

// The threads that some services share. Copies refer to the same threads, which start with the
// first service and end when the last copy and the last service have been destroyed. That must not
// happen inside a step.
class Runtime {
public:
    // How long a step that blocks can delay the steps of other services.
    static constexpr std::chrono::milliseconds max_step_delay{10};

    explicit Runtime(Timeline timeline = Timeline::real());

    [[nodiscard]] const Timeline& timeline() const noexcept;
    // Waits until no step is running or due, also after Timeline::skip(). Returns false at the deadline. A
    // service whose step never ends, such as a listener, therefore needs a runtime of its own.
    [[nodiscard]] bool wait_until_idle(Deadline deadline) const;

private:
    friend class Service;
    struct Core;
    std::shared_ptr<Core> core_;
};

// Calls a function, the step, whenever it is due. The steps of one service never overlap, and each
// sees what the previous one wrote, but they may run on different threads. Thread safe.
//
// Declare a service after the members that its step uses, so that it stops before they are
// destroyed. No call but stop() and wait() blocks or runs a step, so the others may be made under
// any mutex.
class Service : private TimerQueue::Timer {
public:
    // Gets the current time, and returns when to run next: `never` to wait for wake(). If it throws,
    // it runs again after the back-off, and error() returns the exception's text until it succeeds.
    using Step = std::function<Time(Time now)>;

    Service(
        const Runtime& runtime, Step step,
        Backoff backoff = {std::chrono::milliseconds(100), std::chrono::seconds(1)});
    ~Service() { stop(); }
    Service(const Service&) = delete;
    Service& operator=(const Service&) = delete;

    [[nodiscard]] const Timeline& timeline() const noexcept;
    // The next of the times that are `interval` apart. They are the same for all services of a runtime, so
    // services that repeat by them share a wake-up.
    [[nodiscard]] Time next_tick(Duration interval) const noexcept;

    // Lets the service run, first at `at`. Calling it again is like wake(). Throws std::system_error
    // if the runtime has no thread yet and cannot create one.
    void start(Time at = {});

    // Makes a step begin by `at`, by default now. If a step is running, another follows it. Wake-ups
    // before that step are merged, and none shortens a back-off.
    void wake(Time at = {}) noexcept;

    // Prevents further steps, for good, and triggers stop_token(). Does not wait.
    void request_stop() noexcept;
    // Waits until no step is running. Returns false if one still is at `deadline`.
    [[nodiscard]] bool wait(Deadline deadline) const noexcept;
    // Calls request_stop(), and waits for a running step unless that is the caller.
    void stop() noexcept;

    // Lets a long step notice request_stop().
    [[nodiscard]] std::stop_token stop_token() const noexcept { return stop_.get_token(); }
    [[nodiscard]] bool stopping() const noexcept { return stop_.stop_requested(); }

    // Why the last step failed; empty if it did not.
    [[nodiscard]] std::string error() const;

private:
    friend Runtime::Core;

    void run(std::unique_lock<std::mutex>& lock) noexcept; // releases the lock during the step

    const std::shared_ptr<Runtime::Core> core_;
    const Step step_;
    const Backoff backoff_;
    std::stop_source stop_;
    // The runtime's mutex guards the timer and these members.
    std::thread::id thread_; // of the running step
    std::string error_;
};

} // namespace rowq::detail::runtime
