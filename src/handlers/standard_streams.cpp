#include "handlers/standard_streams.hpp"

#include "core/foundation/platform/threads.hpp"

#include <rowq/clock.hpp>

#include <poll.h>
#include <pthread.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <cstdint>
#include <initializer_list>
#include <mutex>
#include <optional>
#include <stdexcept>
#include <thread>

namespace rowq::handlers {

namespace {

constexpr std::chrono::seconds max_write_time_at_stop{2};
constexpr int wake_signal = SIGURG; // ignored by default, and otherwise unused

class StandardStream {
public:
    enum class Result : std::uint8_t { written, discarded, failed };

    constexpr explicit StandardStream(int descriptor) : descriptor_(descriptor) {}

    Result write(std::string_view text) {
        if (text.empty()) return Result::written;
        const std::lock_guard turn(turn_);
        set_writer(pthread_self());
        const auto result = write_all(text);
        set_writer(std::nullopt);
        return result;
    }

    // Call repeatedly: a write's time counts from the first call that sees it, and the signal may
    // arrive just before the write blocks.
    void abandon_if_blocked() {
        const std::lock_guard lock(mutex_);
        if (!writer_) return;
        const auto now = std::chrono::steady_clock::now();
        if (!deadline_) deadline_ = now + max_write_time_at_stop;
        if (now < *deadline_) return;
        abandoned_ = true;
        pthread_kill(*writer_, wake_signal);
    }

private:
    void set_writer(std::optional<pthread_t> writer) {
        const std::lock_guard lock(mutex_);
        writer_ = writer;
        deadline_.reset();
    }

    [[nodiscard]] Result write_all(std::string_view text) const {
        while (!text.empty()) {
            if (abandoned_) return Result::discarded;
            const auto written = ::write(descriptor_, text.data(), text.size());
            pollfd writable{descriptor_, POLLOUT, 0};
            if (written >= 0)
                text.remove_prefix(static_cast<std::size_t>(written));
            else if (errno == EAGAIN)
                poll(&writable, 1, -1);
            else if (errno != EINTR)
                return Result::failed;
        }
        return Result::written;
    }

    int descriptor_;
    std::atomic<bool> abandoned_ = false;
    std::mutex turn_;  // held during a write, so that texts do not interleave
    std::mutex mutex_; // guards what follows
    std::optional<pthread_t> writer_;
    std::optional<std::chrono::steady_clock::time_point> deadline_;
};

constinit StandardStream standard_output(STDOUT_FILENO), standard_error(STDERR_FILENO);
constinit std::atomic<bool> shows_status = false;

// Blocks or unblocks the signals in this thread, and returns them as a set.
sigset_t mask_signals(int how, std::initializer_list<int> signals) {
    sigset_t set;
    sigemptyset(&set);
    for (const int signal : signals) sigaddset(&set, signal);
    pthread_sigmask(how, &set, nullptr);
    return set;
}

auto action_of(int signal) {
    struct sigaction action {};
    sigaction(signal, nullptr, &action);
    return action.sa_handler;
}

// The only thread that receives SIGINT, SIGTERM and SIGHUP. A handler would not do, because Broker::run()
// replaces it, and nor would the broker's `stopping` event, whose thread may be the blocked one.
class StopSignalThread {
public:
    StopSignalThread() {
        struct sigaction interrupt {}; // without SA_RESTART
        interrupt.sa_handler = [](int) {};
        sigaction(wake_signal, &interrupt, nullptr);
        const auto awaited = mask_signals(SIG_BLOCK, {SIGINT, SIGTERM, SIGHUP, wake_signal});
        thread_ = platform::start_thread("rowq-signals", [this, awaited] { run(awaited); });
        mask_signals(SIG_UNBLOCK, {wake_signal});
    }
    ~StopSignalThread() {
        exiting_ = true;
        pthread_kill(thread_.native_handle(), wake_signal);
        thread_.join();
    }
    StopSignalThread(const StopSignalThread&) = delete;
    StopSignalThread& operator=(const StopSignalThread&) = delete;

private:
    void run(const sigset_t& awaited) const {
        int signal = 0;
        while (!exiting_ && !asks_to_stop(signal)) sigwait(&awaited, &signal);
        if (!asks_to_stop(signal)) return;
        // SIGHUP stays blocked, so it is never the second signal, which would end the process at once.
        if (signal == SIGHUP && action_of(SIGHUP) == SIG_DFL) signal = SIGTERM;
        pass_to_handler(signal);
        while (!exiting_) {
            standard_output.abandon_if_blocked();
            standard_error.abandon_if_blocked();
            std::this_thread::sleep_for(std::chrono::milliseconds(10));
        }
    }

    static bool asks_to_stop(int signal) {
        return signal == SIGINT || signal == SIGTERM ||
               (signal == SIGHUP && action_of(SIGHUP) != SIG_IGN);
    }

    // Lets the installed handler have this signal, and each later SIGINT and SIGTERM.
    //
    // timeout(1) signals its child and then its process group. That is one request to stop, but
    // the broker would take the second signal as the request to exit immediately. So the signal
    // stays pending for a moment, in which the system merges a duplicate with it.
    static void pass_to_handler(int signal) {
        kill(getpid(), signal);
        std::this_thread::sleep_for(std::chrono::milliseconds(20));
        mask_signals(SIG_UNBLOCK, {SIGINT, SIGTERM, signal});
    }

    std::atomic<bool> exiting_ = false;
    std::jthread thread_;
};

} // namespace

// The thread outlives the command, because main() may still print the command's error.
void limit_writes_after_stop_signal() { static StopSignalThread thread; }

bool print_unbuffered(std::string_view text) {
    if (!text.empty()) erase_status();
    const auto result = standard_output.write(text);
    if (result == StandardStream::Result::failed)
        throw std::runtime_error("standard output cannot be written: is it closed or full?");
    return result == StandardStream::Result::written;
}

void print_error(std::string_view text) noexcept {
    if (!text.empty()) erase_status();
    standard_error.write(text);
}

void print_status(std::string_view text) {
    standard_error.write("\r" + std::string(text) + "\033[K");
    shows_status = true;
}

void erase_status() noexcept {
    if (shows_status.exchange(false)) standard_error.write("\r\033[K");
}

void print_log(LogFormat format, const LogLine& line) noexcept try {
    print_error(format_log_line(format, Clock().now(), line) + '\n');
} catch (...) {
    return; // a logging failure must not stop the worker
}

} // namespace rowq::handlers
