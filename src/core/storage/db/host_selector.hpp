// Finds the writable host among those of a connection URL, and follows it through failovers.
#pragma once

#include "core/storage/db/host_choice.hpp"

#include <rowq/error.hpp>

#include <sys/types.h>

#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

namespace rowq::detail::db {

// Interrupts all communication with a host.
// A set of sockets that can be shut down together, which fails every call that waits on them. It
// does not own them, and their owners may close them at any time. Thread safe.
class SocketGroup {
public:
    // Adding a socket twice has no effect. After shut_down(), shuts the socket down at once.
    void add(int socket);
    void shut_down() noexcept;

private:
    // The inode shows whether the descriptor was closed and now refers to another file.
    struct Member {
        int descriptor = -1;
        dev_t device = 0;
        ino_t inode = 0;

        [[nodiscard]] bool has_descriptor(int other) const noexcept;
    };

    std::mutex mutex_;
    std::vector<Member> members_;
    bool is_shut_down_ = false;
};

// Where a new connection goes. The driver adds its socket to `sockets` before it first waits on it.
struct HostRoute {
    std::size_t host = 0;                      // an index into the URL's hosts
    std::shared_ptr<SocketGroup> sockets = {}; // null if the URL needs no HostSelector
};

// A connection that only asks whether its host accepts writes.
class HostCheck {
public:
    virtual ~HostCheck() = default;

    // Returns why the host accepts no writes, or an empty string if it does. Throws Error.
    [[nodiscard]] virtual std::string_view obstacle(std::chrono::milliseconds timeout) = 0;
};

// Runs the checks that HostChoice asks for. Each host has a thread, so that a frozen one delays
// nothing else. The threads start with the first call of select(). Thread safe.
class HostSelector {
public:
    using Time = HostChoice::Time;
    struct Callbacks {
        std::function<std::unique_ptr<HostCheck>(const HostRoute&)> connect; // throws `connect`
        // Gets the new host, because earlier connections lead to the wrong one. Must not block.
        std::function<void(std::size_t)> moved;
    };

    // `name` identifies the database in errors.
    HostSelector(
        std::string name, std::size_t hosts, std::chrono::milliseconds connect_timeout,
        Callbacks callbacks);
    ~HostSelector();
    HostSelector(const HostSelector&) = delete;
    HostSelector& operator=(const HostSelector&) = delete;

    // Returns a host that was writable during this call. Throws `connect` once all hosts have
    // failed a check, or after `timeout`.
    [[nodiscard]] HostRoute select(std::chrono::milliseconds timeout);

    // Ends current and future waits of select() at `at`.
    void set_shutdown_deadline(Time at) noexcept;

private:
    void watch(std::size_t host);
    [[nodiscard]] std::optional<Error> check(
        std::size_t host, std::unique_ptr<HostCheck>& connection) const;
    void record(std::size_t host, std::optional<Error> failure);
    [[nodiscard]] Error no_host_error(Time since) const;

    const std::string name_;
    const std::chrono::milliseconds connect_timeout_;
    const Callbacks callbacks_;
    const std::shared_ptr<SocketGroup> check_sockets_ = std::make_shared<SocketGroup>();

    std::mutex mutex_;
    std::condition_variable changed_;
    HostChoice choice_;
    std::vector<std::optional<Error>> failures_; // the result of each host's last check
    std::shared_ptr<SocketGroup> sockets_ = std::make_shared<SocketGroup>(); // of the chosen host
    Time shutdown_at_ = Time::max();
    bool stopping_ = false;
    std::vector<std::jthread> threads_; // declared last, because they use the other members
};

} // namespace rowq::detail::db
