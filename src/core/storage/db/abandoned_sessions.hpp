// When a statement times out, rowq closes its connection. The server may not notice that: the session goes
// on, and keeps its locks and its place among max_connections. If every commit stalls, each retry would leave
// one more session behind, until the application itself cannot connect.
//
// So rowq asks the server about these sessions, on a new connection, and cancels their statements. While several
// outlive that, the broker starts no new write. A new connection leads to the current primary, so a failover
// ends the refusal as soon as rowq can connect.
//
// A commit that waits for a synchronous standby is not cancelled. That would not undo it, but show it to other
// sessions before it is replicated. A cancelled claim would also use an attempt, again and again for the same job.
#pragma once

#include "core/foundation/runtime/service.hpp"

#include <rowq/error.hpp>

#include <chrono>
#include <functional>
#include <map>
#include <mutex>
#include <set>
#include <string>

namespace rowq::detail::db {

// Thread safe. Has no thread and sends nothing until a session is abandoned.
class AbandonedSessions {
public:
    // Each names one session of one server, in a form that the driver chooses.
    using Names = std::set<std::string>;

    struct Callbacks {
        // Cancels the statements of these sessions, and returns those that were still running. May add other
        // sessions whose commits are stalled. Throws Error.
        std::function<Names(const Names&)> cancel;
        // Gets the number of stalled sessions if it is too high for new writes, and otherwise 0.
        std::function<void(std::size_t)> refuse_writes;
    };

    explicit AbandonedSessions(Callbacks callbacks);

    // `name` is empty if the session cannot be identified, as behind a pooler.
    void add(const std::string& name) noexcept;

    void request_stop() noexcept { checking_.request_stop(); }
    // Waits until no callback is running.
    void stop() noexcept { checking_.stop(); }

private:
    [[nodiscard]] runtime::Time check(runtime::Time now);

    const Callbacks callbacks_;
    std::mutex mutex_; // guards own_
    Names own_;
    std::map<std::string, runtime::Time> running_since_; // when a check first found each session
    runtime::Service checking_;
};

} // namespace rowq::detail::db
