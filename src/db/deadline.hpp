// Waiting on a socket with a timeout.
#pragma once

#include "db/cutoff.hpp"

#include <poll.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>

namespace rowq::detail::db {

// Ends a wait at the time `at` or when the shared Cutoff fires, whichever comes first.
struct Deadline {
    std::chrono::steady_clock::time_point at;
    int cutoff = -1; // see Cutoff
    std::chrono::steady_clock::time_point since = std::chrono::steady_clock::now();

    // Grants the full duration again, starting now.
    void restart() noexcept {
        const auto now = std::chrono::steady_clock::now();
        at += now - since;
        since = now;
    }
};

[[nodiscard]] inline Deadline deadline_after(
    std::chrono::milliseconds limit, const Cutoff& cutoff) {
    constexpr std::chrono::milliseconds longest = std::chrono::hours(24 * 365);
    const auto now = std::chrono::steady_clock::now();
    return {now + std::min(limit, longest), cutoff.descriptor(), now};
}

// Returns the socket's poll events, 0 if the deadline passed first, or POLLHUP if poll() fails.
[[nodiscard]] inline short wait_for(int socket, short events, Deadline deadline) {
    using std::chrono::milliseconds;
    std::array<pollfd, 2> ready{pollfd{socket, events, 0}, pollfd{deadline.cutoff, POLLIN, 0}};
    for (;;) {
        const auto left =
            std::chrono::ceil<milliseconds>(deadline.at - std::chrono::steady_clock::now()).count();
        if (left <= 0) return 0;
        const int count = ::poll(
            ready.data(), ready.size(),
            static_cast<int>(std::min<milliseconds::rep>(left, 3'600'000)));
        if (count > 0) return ready[0].revents;
        if (count < 0 && errno != EINTR) return POLLHUP;
    }
}

} // namespace rowq::detail::db
