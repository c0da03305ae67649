// A TCP relay that simulates network latency in front of a server started by tools/servers.
#pragma once

#include "harness/stopwatch.hpp"
#include "support/databases.hpp"

#include <atomic>
#include <deque>
#include <map>
#include <memory>
#include <string>
#include <thread>

namespace rowq::bench {

// Forwards requests immediately and replies after `delay`. To leave the CPUs to the benchmark, it
// uses one thread and the server's Unix socket. Writes block, so a pipeline's replies must fit in
// the socket buffers.
class DelayingRelay {
public:
    DelayingRelay(const test::TestDatabase& database, SteadyClock::duration delay);

    // The connection URL that reaches the database through this relay.
    [[nodiscard]] const std::string& url() const noexcept { return url_; }

    // Counts the requests that follow a reply, including those made while connecting.
    [[nodiscard]] long long round_trips() const noexcept { return round_trips_; }

private:
    struct Descriptor {
        explicit Descriptor(int opened); // throws if `opened` is negative
        ~Descriptor();
        Descriptor(const Descriptor&) = delete;
        Descriptor& operator=(const Descriptor&) = delete;
        const int fd;
    };
    struct Connection {
        Connection(int client_fd, int server_fd) : client(client_fd), server(server_fd) {}
        Descriptor client;
        Descriptor server;
        bool replied = true;
    };
    struct Reply {
        SteadyClock::time_point due;
        std::shared_ptr<Connection> connection;
        std::string bytes;
    };

    void run(const std::stop_token& stop);
    void watch(int fd) const;
    void accept_client();
    void receive(int fd);
    // Returns how long the thread may sleep.
    SteadyClock::duration send_due_replies();

    SteadyClock::duration delay_;
    std::string server_path_;
    std::string url_;
    Descriptor listener_;
    Descriptor epoll_;
    std::map<int, std::shared_ptr<Connection>> connections_; // by both of their descriptors
    std::deque<Reply> replies_;
    std::string buffer_ = std::string(65'536, '\0');
    std::atomic<long long> round_trips_{0};
    std::jthread thread_; // last, so that it stops before the other members are destroyed
};

} // namespace rowq::bench
