#include "bench/interrupt.hpp"

#include <atomic>
#include <csignal>

namespace rowq::cli::bench {

namespace {

std::atomic<int> deferred_signal{0}; // global, so that the signal handler can reach it

} // namespace

void defer_signals() {
    struct sigaction action {};
    action.sa_handler = [](int signal) { deferred_signal = signal; };
    sigemptyset(&action.sa_mask);
    action.sa_flags = SA_RESTART;
    for (const int signal : {SIGINT, SIGTERM, SIGQUIT, SIGHUP}) {
        struct sigaction before {};
        sigaction(signal, nullptr, &before);
        if (signal == SIGHUP && before.sa_handler == SIG_IGN) continue; // nohup
        sigaction(signal, &action, nullptr);
    }
}

void throw_if_interrupted() {
    if (deferred_signal != 0) throw Interrupted();
}

void raise_deferred_signal() {
    const int signal = deferred_signal;
    if (signal == 0) return;
    static_cast<void>(std::signal(signal, SIG_DFL));
    sigset_t none;
    sigemptyset(&none);
    pthread_sigmask(SIG_SETMASK, &none, nullptr); // see limit_writes_after_stop_signal()
    static_cast<void>(std::raise(signal));
}

} // namespace rowq::cli::bench
