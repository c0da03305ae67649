// Stands in for a proxy, such as HAProxy, that sends all clients to one node.
#pragma once

#include <list>
#include <mutex>
#include <thread>

namespace rowq::test::clusters {

// Listens on a free port of 127.0.0.1 and forwards to another port there. Thread safe.
class Router {
public:
    explicit Router(int target);
    ~Router();
    Router(const Router&) = delete;
    Router& operator=(const Router&) = delete;

    [[nodiscard]] int port() const { return port_; }

    // Closes all connections, and forwards new ones to `target`.
    void switch_to(int target);

private:
    class Link;

    void accept_clients();

    int listener_;
    int port_ = 0;
    std::mutex mutex_;
    int target_;
    std::list<Link> links_;
    std::thread acceptor_;
};

} // namespace rowq::test::clusters
