// Detects when the server closes a session that holds a row lock or advisory lock.
#pragma once

#include "core/foundation/platform/sockets.hpp"

#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <thread>
#include <unordered_map>

namespace rowq::detail::claim {

// Watches sockets for a hang-up. It never reads from them, so their owners can keep using them.
// Thread safe.
class DisconnectMonitor {
public:
    DisconnectMonitor();
    ~DisconnectMonitor();
    DisconnectMonitor(const DisconnectMonitor&) = delete;
    DisconnectMonitor& operator=(const DisconnectMonitor&) = delete;

    using WatchId = std::uint64_t; // identifies a watch and is never reused; 0: none

    // Calls `on_hang_up` once, on the monitor's thread, when the peer closes the socket. Ignores a
    // negative socket.
    [[nodiscard]] WatchId watch(int socket, std::function<void()> on_hang_up);

    // Pauses callbacks until resume(). A callback that has already started may outlive this call,
    // so it must own everything it uses.
    void pause(WatchId id) noexcept;
    void resume(WatchId id, std::function<void()> on_hang_up);

    // Removes a watch. Pass `closed` if the socket is already closed, because its descriptor may
    // have been reused.
    void unwatch(WatchId id, bool closed) noexcept;

    // Waits for any running callback and prevents further ones. Idempotent.
    void stop() noexcept;
    // Whether the peer has closed the socket by now. Neither waits nor calls the callback.
    [[nodiscard]] bool has_hung_up(WatchId id) noexcept;

private:
    struct Watched {
        int socket = -1;
        std::function<void()> on_hang_up; // null while paused
        bool hung_up = false;
    };

    void run() noexcept;
    void hang_up(WatchId id);

    std::mutex mutex_;
    std::unordered_map<WatchId, Watched> watched_;
    WatchId last_id_ = 0;
    const std::unique_ptr<platform::HangUpWatcher> sockets_ = platform::make_hang_up_watcher();
    std::jthread thread_;
};

} // namespace rowq::detail::claim
