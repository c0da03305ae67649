#include "core/engine/claim/disconnect_monitor.hpp"

#include "core/foundation/platform/socket_options.hpp"
#include "core/foundation/platform/threads.hpp"

#include <utility>

namespace rowq::detail::claim {

DisconnectMonitor::DisconnectMonitor()
    : thread_(platform::start_thread("rowq-hang-ups", [this] { run(); })) {}

DisconnectMonitor::~DisconnectMonitor() { stop(); }

void DisconnectMonitor::stop() noexcept {
    sockets_->stop();
    if (thread_.joinable()) thread_.join();
}

DisconnectMonitor::WatchId DisconnectMonitor::watch(int socket, std::function<void()> on_hang_up) {
    if (socket < 0) return 0;
    const std::lock_guard lock(mutex_);
    watched_[++last_id_] = {socket, std::move(on_hang_up)};
    sockets_->watch(last_id_, socket);
    return last_id_;
}

void DisconnectMonitor::pause(WatchId id) noexcept {
    const std::lock_guard lock(mutex_);
    const auto found = watched_.find(id);
    if (found != watched_.end()) found->second.on_hang_up = nullptr;
}

void DisconnectMonitor::resume(WatchId id, std::function<void()> on_hang_up) {
    const std::lock_guard lock(mutex_);
    const auto found = watched_.find(id);
    if (found == watched_.end()) return;
    auto& watched = found->second;
    watched.on_hang_up = std::move(on_hang_up);
    if (std::exchange(watched.hung_up, false)) // rearm to report a hang-up missed while paused
        sockets_->watch(id, watched.socket);
}

void DisconnectMonitor::unwatch(WatchId id, bool closed) noexcept {
    const std::lock_guard lock(mutex_);
    const auto found = watched_.find(id);
    if (found == watched_.end()) return;
    sockets_->unwatch(id, closed ? -1 : found->second.socket);
    watched_.erase(found);
}

bool DisconnectMonitor::has_hung_up(WatchId id) noexcept {
    const std::lock_guard lock(mutex_);
    const auto found = watched_.find(id);
    return found != watched_.end() && platform::has_peer_closed(found->second.socket);
}

void DisconnectMonitor::run() noexcept {
    while (const auto id = sockets_->next()) hang_up(*id);
}

// Runs the callback outside the mutex: it may call user code that settles a job, which in turn
// calls unwatch().
void DisconnectMonitor::hang_up(WatchId id) {
    std::unique_lock lock(mutex_);
    const auto found = watched_.find(id);
    if (found == watched_.end()) return;
    found->second.hung_up = true;
    const auto callback = std::exchange(found->second.on_hang_up, nullptr);
    lock.unlock();
    if (callback) callback();
}

} // namespace rowq::detail::claim
