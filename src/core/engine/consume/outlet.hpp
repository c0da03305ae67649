// Hands a subscription's jobs to the application's threads, which ask for them through an Inbox.
#pragma once

#include "core/engine/consume/inbox.hpp"
#include "core/engine/consume/shared_scheduler.hpp"
#include "core/engine/consume/task_runner.hpp"

#include <condition_variable>

namespace rowq::detail::consume {

// Thread safe. Nothing here waits for the database.
class Outlet {
public:
    // All references must outlive this object.
    Outlet(
        const SharedScheduler& shared, Inbox& inbox, TaskRunner& runner,
        const runtime::Timeline& timeline, std::function<void(bool)> suspend)
        : shared_(shared),
          inbox_(inbox),
          runner_(runner),
          timeline_(timeline),
          suspend_(std::move(suspend)) {}

    // Calls the handler on this thread with up to `max` jobs, and returns once it has done so, or at
    // the deadline.
    void receive(std::size_t max, runtime::Deadline deadline);
    void set_suspended(bool suspended) { suspend_(suspended); }
    [[nodiscard]] bool has_ended() const;

    // Call with the mutex after each change of the scheduler's state.
    void signal(Scheduler::Time now) noexcept;

private:
    const SharedScheduler& shared_;
    Scheduler& scheduler_ = shared_.scheduler;
    Inbox& inbox_;
    TaskRunner& runner_;
    const runtime::Timeline& timeline_;
    const std::function<void(bool)> suspend_;
    std::condition_variable receivable_;
    bool is_readable_ = false; // the inbox's descriptor
};

} // namespace rowq::detail::consume
