// Accepts connections on one thread, and serves each on a thread of its own.
#pragma once

#include "core/foundation/platform/pollable_flag.hpp"
#include "core/foundation/platform/sockets.hpp"
#include "core/foundation/platform/threads.hpp"

#include <cerrno>
#include <chrono>
#include <functional>
#include <future>
#include <list>
#include <memory>
#include <thread>

namespace rowq::handlers {

// `Connection::interrupt()` must make the thread that serves the connection end soon.
template <class Connection>
class Acceptor {
public:
    struct Client {
        std::weak_ptr<Connection> connection; // is destroyed as soon as it has been served
        std::future<void> served;             // an exception concerns only the client
        std::jthread thread;
    };
    using Clients = std::list<Client>;
    // Runs on the accepting thread. Returns null to refuse a socket, and may evict other clients.
    using Admit = std::function<std::shared_ptr<Connection>(platform::Descriptor, Clients&)>;
    using Serve = std::function<void(const std::shared_ptr<Connection>&)>;

    // `listener` must outlive this object.
    Acceptor(int listener, Admit admit, Serve serve)
        : listener_(listener),
          admit_(std::move(admit)),
          serve_(std::move(serve)),
          thread_(platform::start_thread(
              "rowq-acceptor", [this](const std::stop_token& stop) { run(stop); })) {}
    // Interrupts all connections, and waits for their threads.
    ~Acceptor() {
        thread_.request_stop();
        stopped_.set();
    }
    Acceptor(const Acceptor&) = delete;
    Acceptor& operator=(const Acceptor&) = delete;

private:
    void run(const std::stop_token& stop) noexcept {
        using namespace std::chrono_literals;
        platform::set_nonblocking(listener_); // a client may leave between poll() and accept()
        Clients clients;
        while (!stop.stop_requested()) {
            const bool is_ready =
                clients.empty() ? stopped_.wait(listener_)
                                : stopped_.wait(listener_, std::chrono::steady_clock::now() + 1s);
            clients.remove_if([](const Client& one) {
                return one.served.wait_for(0s) == std::future_status::ready;
            });
            if (is_ready && !stop.stop_requested() && !accept_one(clients))
                std::this_thread::sleep_for(50ms);
        }
        for (const auto& client : clients) {
            if (const auto connection = client.connection.lock()) connection->interrupt();
        }
    }

    // Returns false if the process is short of descriptors, threads or memory.
    bool accept_one(Clients& clients) noexcept try {
        auto accepted = platform::accept_connection(listener_);
        if (!accepted) return errno == EAGAIN || errno == ECONNABORTED || errno == EINTR;
        const auto admitted = admit_(std::move(accepted), clients);
        if (!admitted) return true;
        std::packaged_task<void()> serve_and_close(
            [this, own = admitted]() mutable { serve_(std::exchange(own, nullptr)); });
        auto served = serve_and_close.get_future();
        clients.push_back(
            {admitted, std::move(served),
             platform::start_thread("rowq-client", std::move(serve_and_close))});
        return true;
    } catch (const std::exception&) {
        return false;
    }

    const int listener_;
    const Admit admit_;
    const Serve serve_;
    platform::PollableFlag stopped_;
    std::jthread thread_; // last, because it uses the other members
};

} // namespace rowq::handlers
