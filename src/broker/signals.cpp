// Forwards SIGINT and SIGTERM to running brokers. To be async-signal-safe, the signal handler
// communicates only through atomics and eventfds.
#include "broker/signals.hpp"

#include "db/fork.hpp"

#include <rowq/error.hpp>

#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <cstdint>
#include <mutex>

namespace rowq::detail::broker {

namespace {

constexpr std::size_t max_brokers = 16;
constexpr std::array signals{SIGINT, SIGTERM};

// This state is global so that the signal handler can reach it. It is unused while no broker runs.
struct SignalGuardMutex : std::mutex {};
std::atomic<pid_t> signal_owner{0};                    // the process that `listeners` belongs to
std::array<std::atomic<int>, max_brokers> listeners{}; // descriptor + 1; 0: free
std::atomic<int> arrived{0};
std::array<struct sigaction, signals.size()> former{};

void on_signal(int signal);

bool is_handled_here(int signal) {
    struct sigaction current {};
    sigaction(signal, nullptr, &current);
    return current.sa_handler == on_signal;
}

// A forked child shares the parent's eventfds: its signals must not stop the parent's brokers.
void drop_inherited_handlers() {
    for (auto& listener : listeners) listener = 0;
    for (std::size_t i = 0; i < signals.size(); ++i) {
        if (is_handled_here(signals[i])) sigaction(signals[i], &former[i], nullptr);
    }
}

void on_signal(int signal) {
    if (signal_owner != getpid()) {
        if (!is_handled_here(signal)) return; // called by a handler that the child installed
        drop_inherited_handlers();
        std::raise(signal);
        return;
    }
    const int saved = errno;
    if (arrived.fetch_add(1) > 0) {
        std::signal(signal, SIG_DFL);
        std::raise(signal);
    }
    for (auto& listener : listeners) {
        const std::uint64_t one = 1;
        if (const int descriptor = listener.load() - 1; descriptor >= 0) {
            [[maybe_unused]] const auto written = write(descriptor, &one, sizeof one);
        }
    }
    errno = saved;
}

bool nobody_listens() {
    return std::all_of(listeners.begin(), listeners.end(), [](const auto& l) { return l == 0; });
}

} // namespace

SignalGuard::SignalGuard(int descriptor) {
    const std::lock_guard lock(db::process_local<SignalGuardMutex>());
    if (signal_owner != getpid()) drop_inherited_handlers();
    signal_owner = getpid();
    const bool first = nobody_listens();
    const auto free =
        std::find_if(listeners.begin(), listeners.end(), [](const auto& l) { return l == 0; });
    if (free == listeners.end())
        throw Error(
            ErrorCode::invalid_config,
            "at most 16 brokers can be in run() at once: use start() and stop()");
    *free = descriptor + 1;
    slot_ = static_cast<int>(free - listeners.begin());
    if (!first) return;
    arrived = 0;
    struct sigaction action {};
    action.sa_handler = on_signal;
    sigemptyset(&action.sa_mask);
    action.sa_flags = SA_RESTART; // do not fail job handlers' system calls with EINTR
    for (std::size_t i = 0; i < signals.size(); ++i) sigaction(signals[i], &action, &former[i]);
}

SignalGuard::~SignalGuard() {
    const std::lock_guard lock(db::process_local<SignalGuardMutex>());
    listeners[static_cast<std::size_t>(slot_)] = 0;
    if (!nobody_listens()) return;
    for (std::size_t i = 0; i < signals.size(); ++i) sigaction(signals[i], &former[i], nullptr);
}

} // namespace rowq::detail::broker
