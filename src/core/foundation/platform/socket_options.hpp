// Socket options and poll() events that POSIX lacks. Systems mostly differ only in their names.
// The functions are inline, because the relays are separate libraries.
#pragma once

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>

#include <chrono>

namespace rowq::platform {

// The poll() event for a peer that has closed the connection, even if its last bytes are unread.
#ifdef POLLRDHUP
inline constexpr short peer_closed = POLLRDHUP;
#else
inline constexpr short peer_closed = POLLHUP;
#endif

// Neither waits nor reads.
[[nodiscard]] inline bool has_peer_closed(int socket) noexcept {
    pollfd state{socket, peer_closed, 0};
    return poll(&state, 1, 0) > 0;
}

// Ignores failures, because a Unix socket has no TCP options.
inline void set_socket_option(int socket, int level, int option, long long value) noexcept {
    const auto number = static_cast<int>(value);
    setsockopt(socket, level, option, &number, sizeof number);
}

// Probes a connection that has been silent for `idle`, and gives up after `probes` lost ones.
inline void enable_keepalives(
    int socket, std::chrono::seconds idle, std::chrono::seconds interval, int probes) noexcept {
    set_socket_option(socket, SOL_SOCKET, SO_KEEPALIVE, 1);
#ifdef TCP_KEEPIDLE
    set_socket_option(socket, IPPROTO_TCP, TCP_KEEPIDLE, idle.count());
#else
    set_socket_option(socket, IPPROTO_TCP, TCP_KEEPALIVE, idle.count());
#endif
    set_socket_option(socket, IPPROTO_TCP, TCP_KEEPINTVL, interval.count());
    set_socket_option(socket, IPPROTO_TCP, TCP_KEEPCNT, probes);
}

// Breaks the connection if the peer does not take written bytes within `limit`.
inline void limit_time_to_deliver(int socket, std::chrono::milliseconds limit) noexcept {
#ifdef TCP_USER_TIMEOUT
    set_socket_option(socket, IPPROTO_TCP, TCP_USER_TIMEOUT, limit.count());
#else
    const auto seconds = std::chrono::ceil<std::chrono::seconds>(limit).count();
    set_socket_option(socket, IPPROTO_TCP, TCP_RXT_CONNDROPTIME, seconds);
#endif
}

} // namespace rowq::platform
