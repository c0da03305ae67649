// Kills running commands when their worker dies.
#pragma once

#include "core/foundation/platform/descriptor.hpp"
#include "core/foundation/platform/pollable_flag.hpp"

#include <sys/types.h>

#include <functional>
#include <thread>

namespace rowq::handlers {

// A watchdog process that kills a dead worker's commands, so that they cannot overlap with the
// redelivery of their jobs. It detects the death as EOF on a pipe. Create one per process, before
// starting any thread.
class Watchdog {
public:
    Watchdog();
    ~Watchdog();
    Watchdog(const Watchdog&) = delete;
    Watchdog& operator=(const Watchdog&) = delete;

    // The pipe to which each command's process writes its PID before exec.
    [[nodiscard]] int pipe() const noexcept { return pipe_.get(); }
    void unregister(pid_t session) const noexcept;

    // File descriptors from this number upwards were opened by this process, not inherited.
    [[nodiscard]] int first_private_fd() const noexcept { return first_private_fd_; }

private:
    int first_private_fd_;
    platform::Descriptor pipe_;
    pid_t process_ = -1;
};

// Calls `action` on a background thread if the watchdog dies, because commands could then outlive
// their worker.
class WatchdogMonitor {
public:
    WatchdogMonitor(const Watchdog& watchdog, std::function<void()> action);
    ~WatchdogMonitor();
    WatchdogMonitor(const WatchdogMonitor&) = delete;
    WatchdogMonitor& operator=(const WatchdogMonitor&) = delete;

private:
    platform::PollableFlag stopped_;
    std::jthread thread_;
};

} // namespace rowq::handlers
