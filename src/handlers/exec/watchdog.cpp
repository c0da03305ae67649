// The watchdog process that kills running commands when their worker dies.
#include "handlers/exec/watchdog.hpp"

#include "core/foundation/platform/threads.hpp"
#include "handlers/exec/kill_session.hpp"

#include <poll.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <csignal>
#include <set>
#include <system_error>
#include <utility>

namespace rowq::handlers {

namespace {

// The watchdog's main loop. Each message is a session id: positive when a command starts, negative
// when it ends. At EOF the worker is gone, so all remaining sessions are killed.
[[noreturn]] void run_watchdog(int pipe) {
    for (const int signal : {SIGINT, SIGTERM, SIGHUP, SIGQUIT}) std::signal(signal, SIG_IGN);
    setpgid(0, 0);
    std::set<pid_t> sessions;
    pid_t message = 0;
    for (ssize_t got = 0; (got = read(pipe, &message, sizeof message)) != 0;) {
        if (got < 0 && errno != EINTR) break;
        if (got != sizeof message) continue;
        if (message > 0)
            sessions.insert(message);
        else
            sessions.erase(-message);
    }
    for (const pid_t session : sessions) kill_session(session);
    _exit(0);
}

} // namespace

Watchdog::Watchdog() : first_private_fd_(platform::end_of_descriptors()) {
    auto [read_end, write_end] = platform::open_pipe("cannot create the watchdog's pipe");
    // NOLINTBEGIN(cppcoreguidelines-prefer-member-initializer): both need the pipe above
    pipe_ = std::move(write_end);
    std::signal(SIGCHLD, SIG_DFL); // an inherited SIG_IGN would discard exit statuses
    process_ = fork();
    // NOLINTEND(cppcoreguidelines-prefer-member-initializer)
    if (process_ < 0)
        throw std::system_error(
            errno, std::generic_category(), "cannot start the watchdog process");
    if (process_ > 0) return;
    close(pipe_.get());
    run_watchdog(read_end.get());
}

Watchdog::~Watchdog() {
    pipe_ = platform::Descriptor();
    waitpid(process_, nullptr, 0);
}

void Watchdog::unregister(pid_t session) const noexcept {
    const pid_t message = -session;
    [[maybe_unused]] const auto written = write(pipe_.get(), &message, sizeof message);
}

// The write end of a pipe is never readable, so it reports an event only when its reader has died.
// macOS would not report that to a poll() that asks for no event.
WatchdogMonitor::WatchdogMonitor(const Watchdog& watchdog, std::function<void()> action) {
    thread_ = platform::start_thread(
        "rowq-watchdog", [this, pipe = watchdog.pipe(), on_death = std::move(action)] {
            std::array<pollfd, 2> events{{{pipe, POLLIN, 0}, {stopped_.descriptor(), POLLIN, 0}}};
            while (poll(events.data(), events.size(), -1) < 0 && errno == EINTR) {
            }
            if (events[0].revents != 0) on_death();
        });
}

WatchdogMonitor::~WatchdogMonitor() {
    stopped_.set();
    thread_.join();
}

} // namespace rowq::handlers
