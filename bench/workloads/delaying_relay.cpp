// The relay's event loop. A failed system call on its thread terminates the benchmark.
#include "workloads/delaying_relay.hpp"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <cerrno>
#include <system_error>

namespace rowq::bench {

namespace {

int check_call(int result) {
    if (result < 0) throw std::system_error(errno, std::generic_category(), "delaying relay");
    return result;
}

std::string url_option(const std::string& url, const std::string& key) {
    const auto at = url.find(key + "=");
    if (at == std::string::npos)
        throw std::runtime_error("the relay needs the server's Unix socket; use tools/servers");
    const auto start = at + key.size() + 1;
    return url.substr(start, url.find('&', start) - start);
}

} // namespace

DelayingRelay::Descriptor::Descriptor(int opened) : fd(check_call(opened)) {}
DelayingRelay::Descriptor::~Descriptor() { ::close(fd); }

DelayingRelay::DelayingRelay(const test::TestDatabase& database, SteadyClock::duration delay)
    : delay_(delay), listener_(::socket(AF_INET, SOCK_STREAM, 0)), epoll_(::epoll_create1(0)) {
    const std::string& direct = database.url();
    server_path_ = database.postgres()
                       ? url_option(direct, "host") + "/.s.PGSQL." + url_option(direct, "port")
                       : url_option(direct, "socket");
    sockaddr_in local{};
    local.sin_family = AF_INET;
    local.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    socklen_t size = sizeof local;
    check_call(::bind(listener_.fd, reinterpret_cast<sockaddr*>(&local), size));
    check_call(::listen(listener_.fd, SOMAXCONN));
    check_call(::getsockname(listener_.fd, reinterpret_cast<sockaddr*>(&local), &size));
    watch(listener_.fd);

    const auto host = direct.find('@') + 1;
    const auto path = direct.find('/', host);
    url_ = direct.substr(0, host) + "127.0.0.1:" + std::to_string(ntohs(local.sin_port)) +
           direct.substr(path, direct.find('?') - path);
    if (!database.postgres()) url_ += "?ssl_mode=disabled"; // like the baseline loops
    thread_ = std::jthread([this](const std::stop_token& stop) { run(stop); });
}

void DelayingRelay::run(const std::stop_token& stop) {
    while (!stop.stop_requested()) {
        // Sleeps in ppoll(), because epoll_wait() only has millisecond timeouts.
        const timespec timeout{0, std::chrono::nanoseconds(send_due_replies()).count()};
        pollfd ready{epoll_.fd, POLLIN, 0};
        if (::ppoll(&ready, 1, &timeout, nullptr) <= 0) continue;
        epoll_event event{};
        if (::epoll_wait(epoll_.fd, &event, 1, 0) != 1) continue;
        if (event.data.fd == listener_.fd)
            accept_client();
        else
            receive(event.data.fd);
    }
}

void DelayingRelay::watch(int fd) const {
    epoll_event event{.events = EPOLLIN, .data = {.fd = fd}};
    check_call(::epoll_ctl(epoll_.fd, EPOLL_CTL_ADD, fd, &event));
}

void DelayingRelay::accept_client() {
    const auto connection = std::make_shared<Connection>(
        ::accept(listener_.fd, nullptr, nullptr), ::socket(AF_UNIX, SOCK_STREAM, 0));
    const int on = 1;
    check_call(::setsockopt(connection->client.fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on));
    sockaddr_un server{};
    server.sun_family = AF_UNIX;
    server_path_.copy(server.sun_path, sizeof server.sun_path - 1);
    check_call(
        ::connect(connection->server.fd, reinterpret_cast<sockaddr*>(&server), sizeof server));
    for (const int fd : {connection->client.fd, connection->server.fd}) {
        connections_[fd] = connection;
        watch(fd);
    }
}

void DelayingRelay::receive(int fd) {
    const auto connection = connections_.at(fd);
    const ssize_t received = ::recv(fd, buffer_.data(), buffer_.size(), 0);
    if (received <= 0) { // the sockets close after the last delayed reply
        for (const int each : {connection->client.fd, connection->server.fd}) {
            ::epoll_ctl(epoll_.fd, EPOLL_CTL_DEL, each, nullptr);
            connections_.erase(each);
        }
        return;
    }
    const auto size = static_cast<std::size_t>(received);
    if (fd == connection->server.fd) {
        replies_.push_back({SteadyClock::now() + delay_, connection, buffer_.substr(0, size)});
        return;
    }
    if (connection->replied) ++round_trips_;
    connection->replied = false;
    ::send(connection->server.fd, buffer_.data(), size, MSG_NOSIGNAL);
}

SteadyClock::duration DelayingRelay::send_due_replies() {
    for (; !replies_.empty(); replies_.pop_front()) {
        const auto& [due, connection, bytes] = replies_.front();
        if (const auto now = SteadyClock::now(); due > now) return due - now;
        connection->replied = true;
        ::send(connection->client.fd, bytes.data(), bytes.size(), MSG_NOSIGNAL);
    }
    return std::chrono::milliseconds(10); // bounds the time to notice a stop request
}

} // namespace rowq::bench
