// Stands between workers and a server, to count what they send and to simulate a network:
// `relay run SOCKET delay_ms=2`. It listens on a port of 127.0.0.1, which it prints first.
//
// It answers each line of its input with two numbers: the round trips so far, and the most connections
// that were open since the last line. A round trip is a request that follows a reply.
//
// To leave the processors to the benchmark, it has one thread, and uses the server's Unix socket.
// Writes block, so the replies to a pipeline must fit into the socket's buffers.
#include "programs/program.hpp"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <sys/un.h>

#include <cerrno>
#include <deque>
#include <iostream>
#include <memory>
#include <system_error>
#include <utility>

namespace rowq::bench { namespace {

using Clock = std::chrono::steady_clock;

int checked(int result) {
    if (result < 0) throw std::system_error(errno, std::generic_category());
    return result;
}

struct Connection {
    Connection(int client_socket, int server_socket)
        : client(client_socket), server(server_socket) {}
    ~Connection() {
        ::close(client);
        ::close(server);
    }
    Connection(const Connection&) = delete;
    Connection& operator=(const Connection&) = delete;

    const int client, server;
    bool has_replied = true;
};

class Relay {
public:
    explicit Relay(const Settings& settings)
        : server_path_(settings.url), delay_(settings.number("delay_ms")) {
        sockaddr_in local{};
        local.sin_family = AF_INET;
        local.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
        socklen_t size = sizeof local;
        checked(::bind(listener_, reinterpret_cast<sockaddr*>(&local), size));
        checked(::listen(listener_, SOMAXCONN));
        checked(::getsockname(listener_, reinterpret_cast<sockaddr*>(&local), &size));
        watch(listener_);
        watch(STDIN_FILENO);
        std::cout << ntohs(local.sin_port) << std::endl;
    }

    void run() {
        while (std::cin) {
            // Sleeps in ppoll(), because the timeout of epoll_wait() has only milliseconds.
            const timespec timeout{0, std::chrono::nanoseconds(send_due_replies()).count()};
            pollfd ready{epoll_, POLLIN, 0};
            epoll_event event{};
            if (::ppoll(&ready, 1, &timeout, nullptr) <= 0 ||
                ::epoll_wait(epoll_, &event, 1, 0) != 1)
                continue;
            if (event.data.fd == STDIN_FILENO)
                report();
            else if (event.data.fd == listener_)
                accept_client();
            else
                receive(event.data.fd);
        }
    }

private:
    struct Reply {
        Clock::time_point due;
        std::shared_ptr<Connection> connection;
        std::string bytes;
    };

    void watch(int descriptor) const {
        epoll_event event{.events = EPOLLIN, .data = {.fd = descriptor}};
        checked(::epoll_ctl(epoll_, EPOLL_CTL_ADD, descriptor, &event));
    }

    void report() {
        std::string line;
        std::getline(std::cin, line);
        std::cout << round_trips_ << ' ' << most_connections_ << std::endl;
        most_connections_ = connections_.size() / 2;
    }

    void accept_client() {
        const auto connection = std::make_shared<Connection>(
            checked(::accept(listener_, nullptr, nullptr)),
            checked(::socket(AF_UNIX, SOCK_STREAM, 0)));
        const int on = 1;
        checked(::setsockopt(connection->client, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on));
        sockaddr_un server{};
        server.sun_family = AF_UNIX;
        server_path_.copy(server.sun_path, sizeof server.sun_path - 1);
        checked(::connect(connection->server, reinterpret_cast<sockaddr*>(&server), sizeof server));
        for (const int descriptor : {connection->client, connection->server}) {
            connections_[descriptor] = connection;
            watch(descriptor);
        }
        most_connections_ = std::max(most_connections_, connections_.size() / 2);
    }

    void receive(int descriptor) {
        const auto connection = connections_.at(descriptor);
        const ssize_t received = ::recv(descriptor, buffer_.data(), buffer_.size(), 0);
        if (received <= 0) { // the sockets close after the last delayed reply
            for (const int each : {connection->client, connection->server}) {
                ::epoll_ctl(epoll_, EPOLL_CTL_DEL, each, nullptr);
                connections_.erase(each);
            }
            return;
        }
        const auto size = static_cast<std::size_t>(received);
        if (descriptor == connection->server)
            return replies_.push_back({Clock::now() + delay_, connection, buffer_.substr(0, size)});
        if (std::exchange(connection->has_replied, false)) ++round_trips_;
        ::send(connection->server, buffer_.data(), size, MSG_NOSIGNAL);
    }

    // Returns how long the thread may sleep, which is less than a second.
    Clock::duration send_due_replies() {
        for (; !replies_.empty(); replies_.pop_front()) {
            const auto& [due, connection, bytes] = replies_.front();
            if (const auto now = Clock::now(); due > now) return due - now;
            connection->has_replied = true;
            ::send(connection->client, bytes.data(), bytes.size(), MSG_NOSIGNAL);
        }
        return std::chrono::milliseconds(900);
    }

    const std::string server_path_;
    const std::chrono::milliseconds delay_;
    const int listener_ = checked(::socket(AF_INET, SOCK_STREAM, 0));
    const int epoll_ = checked(::epoll_create1(0));
    std::map<int, std::shared_ptr<Connection>> connections_; // by both of their descriptors
    std::deque<Reply> replies_;
    std::string buffer_ = std::string(65'536, '\0');
    long long round_trips_ = 0;
    std::size_t most_connections_ = 0;
};

}} // namespace rowq::bench

int main(int argc, char** argv) {
    using namespace rowq::bench;
    return run(argc, argv, [](const Settings& settings) { Relay(settings).run(); });
}
