#include "exec/stderr_relay.hpp"

#include "standard_streams.hpp"

#include <fcntl.h>
#include <poll.h>
#include <sys/ioctl.h>

#include <array>
#include <cerrno>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <mutex>
#include <string_view>
#include <system_error>
#include <thread>
#include <utility>

namespace rowq::cli {

namespace {

// This much is kept from each end of the output, because the cause of a failure may be at either.
constexpr std::size_t kept_stderr_bytes = 256 * 1024;
constexpr std::size_t max_open_line = 65'536;

} // namespace

struct StderrRelay::State {
    Descriptor pipe;
    std::optional<LogLine> json_line;
    std::mutex mutex; // guards what follows, and reads from the pipe
    std::condition_variable progressed;
    std::string kept;
    std::uint64_t bytes_read = 0;
    std::uint64_t bytes_passed = 0;
    std::string open_line; // held back until its end arrives
    bool finished = false; // finish() has passed on the open line, and no later one is held back

    // Returns what can be passed on now that `text` has arrived.
    std::string take_ready(std::string_view text) {
        open_line += text;
        auto size = json_line && !finished ? open_line.rfind('\n') + 1 : open_line.size();
        if (open_line.size() - size > max_open_line) size = open_line.size();
        auto ready = open_line.substr(0, size);
        open_line.erase(0, size);
        return ready;
    }

    void pass_on(std::string_view text) const {
        if (!json_line) return print_error(text);
        auto line = *json_line;
        for (std::size_t at = 0; at < text.size(); at += line.message.size() + 1) {
            line.message = text.substr(at, text.find('\n', at) - at);
            print_log(LogFormat::json, line);
        }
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
            kept += text;
            if (kept.size() > 3 * kept_stderr_bytes)
                kept.replace(kept_stderr_bytes, kept.size() - 2 * kept_stderr_bytes, "...");
            const auto ready = take_ready(text);
            lock.unlock();
            pass_on(ready);
            lock.lock();
            bytes_passed = bytes_read;
            progressed.notify_all();
        }
    }
};

StderrRelay::StderrRelay(std::optional<LogLine> json_line, const char* stream)
    : state_(std::make_shared<State>()) {
    if (json_line) json_line->fields.emplace_back("stream", stream);
    state_->json_line = std::move(json_line);
    std::array<int, 2> ends{};
    if (pipe2(ends.data(), O_CLOEXEC) != 0)
        throw std::system_error(errno, std::generic_category(), "a command cannot be started");
    state_->pipe = Descriptor(ends[0]);
    input_ = Descriptor(ends[1]);
    fcntl(ends[0], F_SETFL, O_NONBLOCK);
    std::thread([state = state_] { state->copy_until_closed(); }).detach();
}

std::string StderrRelay::finish(const std::function<bool()>& give_up) {
    std::unique_lock lock(state_->mutex);
    int unread = 0;
    ioctl(state_->pipe.get(), FIONREAD, &unread);
    const auto total = state_->bytes_read + static_cast<std::uint64_t>(unread);
    const auto all_passed = [&] { return state_->bytes_passed >= total; };
    while (!state_->progressed.wait_for(lock, std::chrono::milliseconds(500), all_passed)) {
        if (give_up()) break;
    }
    auto kept = state_->kept.substr(0, state_->kept.find_last_not_of(" \t\r\n") + 1);
    state_->finished = true;
    const auto rest = all_passed() ? state_->take_ready("") : "";
    lock.unlock();
    state_->pass_on(rest);
    return kept;
}

} // namespace rowq::cli
