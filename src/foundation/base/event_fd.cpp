#include "foundation/base/event_fd.hpp"

#include <rowq/error.hpp>

#include <poll.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <system_error>

namespace rowq::detail {

EventFd::EventFd() : event_(eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)) {
    if (event_ >= 0) return;
    const std::error_code error(errno, std::generic_category());
    const char* const hint = error.value() == EMFILE ? "; raise the limit (ulimit -n)" : "";
    throw Error(ErrorCode::connect, "cannot create an eventfd: " + error.message() + hint);
}

EventFd::~EventFd() { close(event_); }

void EventFd::set() noexcept { eventfd_write(event_, 1); }

void EventFd::clear() noexcept {
    eventfd_t count = 0;
    eventfd_read(event_, &count);
}

bool EventFd::wait(int descriptor) const noexcept {
    std::array<pollfd, 2> sources{{{event_, POLLIN, 0}, {descriptor, POLLIN, 0}}};
    while (poll(sources.data(), sources.size(), -1) < 1) {
    }
    return sources[1].revents != 0;
}

bool EventFd::wait(int descriptor, Time until) const noexcept {
    using std::chrono::milliseconds;
    const auto left = std::chrono::ceil<milliseconds>(until - Time::clock::now());
    std::array<pollfd, 2> sources{{{event_, POLLIN, 0}, {descriptor, POLLIN, 0}}};
    poll(sources.data(), sources.size(), static_cast<int>(std::max(left, milliseconds(0)).count()));
    return sources[1].revents != 0;
}

} // namespace rowq::detail
