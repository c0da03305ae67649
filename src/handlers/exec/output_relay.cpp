#include "handlers/exec/output_relay.hpp"

#include "core/foundation/platform/threads.hpp"
#include "handlers/standard_streams.hpp"

#include <poll.h>
#include <sys/ioctl.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <future>
#include <mutex>
#include <stdexcept>
#include <string_view>
#include <system_error>
#include <thread>
#include <utility>

namespace rowq::handlers {

namespace {

// This much is kept from each end of the output, because the cause of a failure may be at either.
constexpr std::size_t kept_stderr_bytes = 256 * 1024;
constexpr std::size_t max_open_line = 65'536;
constexpr std::chrono::milliseconds give_up_interval{500};

} // namespace

struct OutputRelay::State {
    platform::Descriptor pipe;
    Options options;
    std::mutex mutex; // guards what follows, `options.log`, and reads from the pipe
    std::condition_variable progressed;
    Status status = Status::passed_on;
    std::string kept;
    std::uint64_t bytes_read = 0;
    std::uint64_t bytes_passed = 0;
    std::string open_line; // held back until its end arrives
    bool finished = false; // finish() has passed on the open line, and no later one is held back

    [[nodiscard]] bool marks_lines() const { return options.json_line || !options.prefix.empty(); }

    // Logs the lines that `text` completes, and returns what can be passed on now.
    std::string take_ready(std::string_view text) {
        open_line += text;
        auto size = finished ? open_line.size() : open_line.rfind('\n') + 1;
        if (open_line.size() - size > max_open_line) size = open_line.size();
        const auto lines = open_line.substr(0, size);
        open_line.erase(0, size);
        if (options.log && !lines.empty()) options.log(lines);
        return marks_lines() ? lines : std::string(text);
    }

    [[nodiscard]] Status write(std::string_view text) const try {
        if (options.to_stdout)
            return print_unbuffered(text) ? Status::passed_on : Status::abandoned;
        print_error(text);
        return Status::passed_on;
    } catch (const std::runtime_error&) {
        return Status::failed;
    }

    [[nodiscard]] Status pass_on(std::string_view text) const {
        if (!marks_lines()) return write(text);
        std::string prefixed;
        auto line = options.json_line.value_or(LogLine());
        for (std::size_t at = 0; at < text.size(); at += line.message.size() + 1) {
            line.message = text.substr(at, text.find('\n', at) - at);
            if (options.json_line)
                print_log(LogFormat::json, line);
            else
                prefixed += options.prefix + line.message + '\n';
        }
        return write(prefixed);
    }

    void copy_until_closed() {
        std::array<char, 65'536> buffer{}; // a whole pipe, so that reads do not split lines
        for (;;) {
            pollfd readable{pipe.get(), POLLIN, 0};
            if (poll(&readable, 1, -1) <= 0) continue;
            std::unique_lock lock(mutex);
            const auto size = read(pipe.get(), buffer.data(), buffer.size());
            if (size == 0) return;
            if (size < 0) continue;
            const std::string_view text(buffer.data(), static_cast<std::size_t>(size));
            bytes_read += text.size();
            if (!options.to_stdout) kept += text;
            if (kept.size() > 3 * kept_stderr_bytes)
                kept.replace(kept_stderr_bytes, kept.size() - 2 * kept_stderr_bytes, "...");
            const auto ready = take_ready(text);
            lock.unlock();
            const auto written = pass_on(ready);
            lock.lock();
            status = std::max(status, written);
            bytes_passed = bytes_read;
            progressed.notify_all();
            if (status != Status::failed) continue;
            pipe = platform::Descriptor();
            return;
        }
    }
};

OutputRelay::OutputRelay(Options options) : state_(std::make_shared<State>()) {
    state_->options = std::move(options);
    auto [read_end, write_end] = platform::open_pipe("a command cannot be started");
    state_->pipe = std::move(read_end);
    // NOLINTNEXTLINE(cppcoreguidelines-prefer-member-initializer): needs the pipe above
    input_ = std::move(write_end);
    platform::set_nonblocking(state_->pipe.get());
    platform::start_thread("rowq-output", [state = state_] {
        state->copy_until_closed();
    }).detach();
}

OutputRelay::~OutputRelay() {
    const std::lock_guard lock(state_->mutex);
    state_->options.log = nullptr;
}

OutputRelay::Result OutputRelay::finish(const std::function<bool()>& give_up) {
    std::unique_lock lock(state_->mutex);
    int unread = 0;
    if (state_->pipe) ioctl(state_->pipe.get(), FIONREAD, &unread);
    const auto total = state_->bytes_read + static_cast<std::uint64_t>(unread);
    const auto is_over = [&] { return state_->bytes_passed >= total || !state_->pipe; };
    while (!state_->progressed.wait_for(lock, give_up_interval, is_over)) {
        if (give_up()) break;
    }
    Result result{
        is_over() ? state_->status : Status::abandoned,
        state_->kept.substr(0, state_->kept.find_last_not_of(" \t\r\n") + 1)};
    state_->finished = true;
    const auto rest = state_->take_ready("");
    lock.unlock();
    if (rest.empty() || result.status != Status::passed_on) return result;

    std::packaged_task<Status()> write([state = state_, rest] { return state->pass_on(rest); });
    auto written = write.get_future();
    try {
        platform::start_thread("rowq-output", std::move(write)).detach();
    } catch (const std::system_error&) {
        return result; // the job's log has the line
    }
    while (written.wait_for(give_up_interval) != std::future_status::ready) {
        if (give_up()) return {Status::abandoned, std::move(result.text)};
    }
    result.status = written.get();
    return result;
}

} // namespace rowq::handlers
