// Finds out at once when the server ends a session that holds a row or a key.
#pragma once

#include <cstdint>
#include <functional>
#include <mutex>
#include <thread>
#include <unordered_map>

namespace rowq::detail::claim {

// Watches sockets for the peer's hang-up, never reading from them: their owners may use them meanwhile. Safe to use from any thread.
class DisconnectMonitor {
public:
    DisconnectMonitor();
    ~DisconnectMonitor();
    DisconnectMonitor(const DisconnectMonitor&) = delete;
    DisconnectMonitor& operator=(const DisconnectMonitor&) = delete;

    using Number = std::uint64_t; // of a socket's watch, never reused; 0: none

    // Calls back once, on the watcher's thread, when the socket hangs up. A negative socket is ignored.
    [[nodiscard]] Number watch(int socket, std::function<void()> on_hang_up);

    // Nothing is called back until the socket is watched on. A callback that has begun may still be running when this returns: it must own what it uses.
    void rest(Number number) noexcept;
    void watch_on(Number number, std::function<void()> on_hang_up);

    // closed: so is the socket, and its number may be another's.
    void forget(Number number, bool closed) noexcept;

    // No callback runs when this returns, and none will. May be called again.
    void stop() noexcept;

private:
    struct Watched {
        int socket = -1;
        std::function<void()> on_hang_up; // none: at rest
        bool hung_up = false;
    };

    void run() noexcept;
    void hang_up(Number number);

    std::mutex mutex_;
    std::unordered_map<Number, Watched> watched_;
    Number last_ = 0;
    int epoll_ = -1;
    int wake_ = -1;
    std::jthread thread_;
};

} // namespace rowq::detail::claim
