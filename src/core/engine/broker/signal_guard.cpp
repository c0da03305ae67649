// Forwards SIGINT and SIGTERM to running brokers. To be async-signal-safe, the signal handler
// communicates only through atomics and pipes.
#include "core/engine/broker/signal_guard.hpp"

#include "core/storage/db/fork.hpp"

#include <rowq/error.hpp>

#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cerrno>
#include <csignal>
#include <mutex>
#include <thread>

namespace rowq::detail::broker {

namespace {

constexpr std::size_t max_brokers = 16;
constexpr std::array signals{SIGINT, SIGTERM};

// This state is global so that the signal handler can reach it. It is unused while no broker runs.
struct SignalGuardMutex : std::mutex {};
std::atomic<pid_t> signal_owner{0}; // the process that `stop_flags` belongs to
std::array<std::atomic<const platform::PollableFlag*>, max_brokers> stop_flags{}; // null: free
std::atomic<int> running_handlers{0}; // on any thread; they may be using a flag
std::atomic<int> signal_count{0};
std::array<struct sigaction, signals.size()> old_actions{};

void on_signal(int signal);

bool is_handled_here(int signal) {
    struct sigaction current {};
    sigaction(signal, nullptr, &current);
    return current.sa_handler == on_signal;
}

// A forked child shares the parent's pipes: its signals must not stop the parent's brokers.
void drop_inherited_handlers() {
    for (auto& flag : stop_flags) flag = nullptr;
    running_handlers = 0;
    for (std::size_t i = 0; i < signals.size(); ++i) {
        if (is_handled_here(signals[i])) sigaction(signals[i], &old_actions[i], nullptr);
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
    if (signal_count.fetch_add(1) > 0) {
        std::signal(signal, SIG_DFL);
        std::raise(signal);
    }
    ++running_handlers;
    for (const platform::PollableFlag* stop : stop_flags) {
        if (stop != nullptr) stop->set();
    }
    --running_handlers;
    errno = saved;
}

bool no_guards() {
    return std::all_of(
        stop_flags.begin(), stop_flags.end(), [](const auto& e) { return e == nullptr; });
}

} // namespace

SignalGuard::SignalGuard(const platform::PollableFlag& stop) {
    const std::lock_guard lock(db::process_local<SignalGuardMutex>());
    if (signal_owner != getpid()) drop_inherited_handlers();
    signal_owner = getpid();
    const bool first = no_guards();
    const auto free = std::find(stop_flags.begin(), stop_flags.end(), nullptr);
    if (free == stop_flags.end())
        throw Error(
            ErrorCode::invalid_config,
            "at most 16 brokers can be in run() at once: use start() and stop()");
    *free = &stop;
    slot_ = static_cast<int>(free - stop_flags.begin());
    if (!first) return;
    signal_count = 0;
    struct sigaction action {};
    action.sa_handler = on_signal;
    sigemptyset(&action.sa_mask);
    action.sa_flags = SA_RESTART; // do not fail job handlers' system calls with EINTR
    for (std::size_t i = 0; i < signals.size(); ++i)
        sigaction(signals[i], &action, &old_actions[i]);
}

SignalGuard::~SignalGuard() {
    const std::lock_guard lock(db::process_local<SignalGuardMutex>());
    stop_flags[static_cast<std::size_t>(slot_)] = nullptr;
    while (running_handlers > 0) std::this_thread::yield();
    if (!no_guards()) return;
    for (std::size_t i = 0; i < signals.size(); ++i)
        sigaction(signals[i], &old_actions[i], nullptr);
}

} // namespace rowq::detail::broker
