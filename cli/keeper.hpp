// Kills running commands when their worker dies.
#pragma once

#include "descriptor.hpp"

#include <sys/types.h>

#include <functional>
#include <thread>

namespace rowq::cli {

// A watchdog process that kills a dead worker's commands, so that they cannot overlap with the
// redelivery of their jobs. It detects the death as EOF on a pipe. Create one per process, before
// starting any thread.
class CommandKeeper {
public:
    CommandKeeper();
    ~CommandKeeper();
    CommandKeeper(const CommandKeeper&) = delete;
    CommandKeeper& operator=(const CommandKeeper&) = delete;

    // The pipe to which each command's process writes its PID before exec.
    [[nodiscard]] int pipe() const noexcept { return pipe_.get(); }
    void ended(pid_t session) const noexcept;

    // File descriptors from this number upwards were opened by this process, not inherited.
    [[nodiscard]] unsigned own_files() const noexcept { return own_files_; }

private:
    unsigned own_files_;
    Descriptor pipe_;
    pid_t process_ = -1;
};

// Calls `action` on a background thread if the watchdog dies, because commands could then outlive
// their worker.
class KeeperWatch {
public:
    KeeperWatch(const CommandKeeper& keeper, std::function<void()> action);
    ~KeeperWatch();
    KeeperWatch(const KeeperWatch&) = delete;
    KeeperWatch& operator=(const KeeperWatch&) = delete;

private:
    Descriptor over_; // eventfd that tells the thread to exit
    std::thread thread_;
};

} // namespace rowq::cli
