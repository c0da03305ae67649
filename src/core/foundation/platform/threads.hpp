// Starts rowq's threads.
//
// The system delivers a process's signal to any thread that has not blocked it. A program that receives
// SIGTERM with sigwait() or signalfd() blocks it in its own threads, and would be killed through a thread of
// rowq that has not. So rowq's threads block signals from their first instruction.
//
// This file has no source file, because the shared library does not export this folder to rowq's other libraries.
#pragma once

#include <pthread.h>

#include <csignal>
#include <stop_token>
#include <thread>
#include <type_traits>
#include <utility>

namespace rowq::platform {

// The signals that the calling thread blocks.
[[nodiscard]] inline sigset_t signal_mask() noexcept {
    sigset_t mask;
    sigemptyset(&mask);
    pthread_sigmask(SIG_BLOCK, nullptr, &mask);
    return mask;
}

// Changes the calling thread's signal mask for a scope. The parameters are those of pthread_sigmask().
class ScopedSignalMask {
public:
    ScopedSignalMask(int how, const sigset_t& signals) noexcept {
        pthread_sigmask(how, &signals, &before_);
    }
    ~ScopedSignalMask() { pthread_sigmask(SIG_SETMASK, &before_, nullptr); }
    ScopedSignalMask(const ScopedSignalMask&) = delete;
    ScopedSignalMask& operator=(const ScopedSignalMask&) = delete;

private:
    sigset_t before_{};
};

// All signals except those that are meant for one thread.
[[nodiscard]] inline sigset_t signals_for_the_host() noexcept {
    sigset_t signals;
    sigfillset(&signals);
    // A thread causes these itself, and crash reporters need to see them.
    for (const int fault : {SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGTRAP, SIGSYS, SIGABRT})
        sigdelset(&signals, fault);
    for (const int of_io : {SIGPIPE, SIGXFSZ, SIGTTIN, SIGTTOU}) sigdelset(&signals, of_io);
    // Profilers sample a thread with the first two. The CLI and Go's runtime interrupt one with the third.
    for (const int sent : {SIGPROF, SIGVTALRM, SIGURG}) sigdelset(&signals, sent);
    return signals;
}

// Runs `body` on a new thread that blocks signals_for_the_host(). `body` may take the thread's std::stop_token.
// `name` is a literal of at most 15 characters, which debuggers and `top` show. Throws std::system_error
// if the system is out of threads.
template <class Body>
[[nodiscard]] std::jthread start_thread(const char* name, Body body) {
    const ScopedSignalMask inherited(SIG_BLOCK, signals_for_the_host());
    return std::jthread([name, run = std::move(body)](const std::stop_token& stop) mutable {
#ifdef __APPLE__
        pthread_setname_np(name);
#else
        pthread_setname_np(pthread_self(), name);
#endif
        if constexpr (std::is_invocable_v<Body&, std::stop_token>)
            run(stop);
        else
            run();
    });
}

} // namespace rowq::platform
