#include "core/foundation/platform/pollable_flag.hpp"

#include <rowq/error.hpp>

#include <poll.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <string>
#include <system_error>

namespace rowq::platform {

PollableFlag::PollableFlag() try : pipe_(open_pipe("cannot create a pipe")) {
    set_nonblocking(pipe_.read_end.get());
    set_nonblocking(pipe_.write_end.get());
} catch (const std::system_error& error) {
    const std::string hint = error.code().value() == EMFILE ? "; raise the limit (ulimit -n)" : "";
    throw Error(ErrorCode::connect, error.what() + hint);
}

// The write fails if the pipe is full, but then the flag is set already.
void PollableFlag::set() const noexcept {
    [[maybe_unused]] const auto written = write(pipe_.write_end.get(), "x", 1);
}

void PollableFlag::clear() const noexcept {
    std::array<char, 256> bytes{};
    while (read(descriptor(), bytes.data(), bytes.size()) == std::ssize(bytes)) {
    }
}

bool PollableFlag::wait(int other) const noexcept {
    std::array<pollfd, 2> sources{{{descriptor(), POLLIN, 0}, {other, POLLIN, 0}}};
    while (poll(sources.data(), sources.size(), -1) < 1) {
    }
    return sources[1].revents != 0;
}

bool PollableFlag::wait(int other, Time until) const noexcept {
    using std::chrono::milliseconds;
    const auto left = std::chrono::ceil<milliseconds>(until - Time::clock::now());
    std::array<pollfd, 2> sources{{{descriptor(), POLLIN, 0}, {other, POLLIN, 0}}};
    poll(sources.data(), sources.size(), static_cast<int>(std::max(left, milliseconds(0)).count()));
    return sources[1].revents != 0;
}

} // namespace rowq::platform
