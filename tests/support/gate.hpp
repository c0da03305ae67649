// A latch that blocks handlers until the test opens it.
#pragma once

#include "support/scale.hpp"

#include <condition_variable>
#include <mutex>
#include <stop_token>

namespace rowq::test {

// Once open, a gate stays open. The destructor opens it so that a failing test does not hang.
class Gate {
public:
    Gate() = default;
    ~Gate() { open(); }
    Gate(const Gate&) = delete;
    Gate& operator=(const Gate&) = delete;

    void open() {
        const std::lock_guard lock(mutex_);
        open_ = true;
        changed_.notify_all();
    }

    // Blocks until the gate opens. Returns false on timeout.
    bool wait() {
        std::unique_lock lock(mutex_);
        return changed_.wait_for(lock, 3 * soon, [&] { return open_; });
    }

    // Like wait(), but also ends on a stop request. Returns whether a stop was requested.
    bool wait_for_stop(const std::stop_token& stop) {
        std::unique_lock lock(mutex_);
        changed_.wait_for(lock, stop, 3 * soon, [&] { return open_; });
        return stop.stop_requested();
    }

private:
    std::mutex mutex_;
    std::condition_variable_any changed_;
    bool open_ = false;
};

} // namespace rowq::test
