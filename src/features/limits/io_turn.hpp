// Lets threads that share a mutex do I/O without holding it.
#pragma once

#include <condition_variable>
#include <mutex>

namespace rowq::detail::limits {

// Calls `work` without the lock. The lock is held again afterwards, even if `work` throws.
template <class Work>
auto unlocked(std::unique_lock<std::mutex>& lock, const Work& work) {
    struct Relock {
        std::unique_lock<std::mutex>& released;
        ~Relock() { released.lock(); }
    };
    lock.unlock();
    const Relock relock{lock};
    return work();
}

// The exclusive right to one kind of I/O. It outlasts the gaps in which its owner has released the
// mutex, during which other threads can still finish jobs and queue up. Create and destroy it with
// the mutex held.
class IoTurn {
public:
    struct Line {
        bool busy = false;
        std::condition_variable turn_ended;
    };

    IoTurn(Line& line, std::unique_lock<std::mutex>& lock) : line_(line) {
        line.turn_ended.wait(lock, [&] { return !line.busy; });
        line.busy = true;
    }
    ~IoTurn() {
        line_.busy = false;
        line_.turn_ended.notify_all();
    }
    IoTurn(const IoTurn&) = delete;
    IoTurn& operator=(const IoTurn&) = delete;

private:
    Line& line_;
};

} // namespace rowq::detail::limits
