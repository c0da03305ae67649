// Hands a subscription's jobs to the application's threads, which ask for them through an Inbox.
#pragma once

#include "core/engine/consume/deliver/task_runner.hpp"
#include "core/engine/consume/loops/inbox.hpp"
#include "core/engine/consume/loops/shared_intake.hpp"

#include <condition_variable>

namespace rowq::detail::consume {

// Thread safe. Nothing here waits for the database.
class Outlet {
public:
    // All references must outlive this object.
    Outlet(
        const SharedIntake& shared, Inbox& inbox, TaskRunner& runner,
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

    // Call with the mutex after each change of the intake.
    void signal(runtime::Time now) noexcept;

private:
    [[nodiscard]] JobList take(std::size_t max, runtime::Time now);
    [[nodiscard]] bool is_over() const noexcept {
        return intake_.is_stopping() || intake_.pacer.is_drained();
    }

    const SharedIntake& shared_;
    Intake& intake_ = shared_.intake;
    Inbox& inbox_;
    TaskRunner& runner_;
    const runtime::Timeline& timeline_;
    const std::function<void(bool)> suspend_;
    std::condition_variable receivable_;
    std::optional<runtime::Time> taken_at_; // by the last call, if that got jobs
    bool is_readable_ = false;              // the inbox's descriptor
};

} // namespace rowq::detail::consume
