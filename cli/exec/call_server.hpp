// Carries out the `rowq step` and `rowq job` calls of running commands. Only the worker holds a
// job's claim, so it makes the calls to Workflow on their behalf.
#pragma once

#include "acceptor.hpp"
#include "exec/call_channel.hpp"
#include "exec/run_command.hpp"
#include "foundation/platform/sockets.hpp"

#include <rowq/delivery.hpp>

#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <string>

namespace rowq::cli {

// Returns 32 hexadecimal digits that cannot be guessed. Throws HandlerNotStarted.
[[nodiscard]] std::string unguessable_name();

// One per process. Each call has its own thread, so that a slow database delays neither the calls
// of other commands nor the timeout of this one. Thread safe.
class CallServer {
    class Caller;

public:
    // If the system forbids Unix sockets, only the calls fail.
    CallServer();
    CallServer(const CallServer&) = delete;
    CallServer& operator=(const CallServer&) = delete;

    // Lets one run of a command make calls. A call that throws kills the command, just as the
    // exception would leave a C++ handler.
    class Registration {
    public:
        // Sets the command's variables and kill switch.
        Registration(
            CallServer& server, Command& command, std::span<const Delivery> jobs, bool is_batch);
        ~Registration();
        Registration(const Registration&) = delete;
        Registration& operator=(const Registration&) = delete;

        // Waits for calls in progress and refuses later ones. Rethrows what a call has thrown.
        void finish() const;

    private:
        CallServer& server_;
        std::string secret_ = unguessable_name();
        std::shared_ptr<Caller> caller_;
    };

private:
    void serve(const std::shared_ptr<CallChannel>& channel);

    platform::LocalListener listener_{"rowq." + unguessable_name()};
    std::mutex mutex_;
    std::map<std::string, std::shared_ptr<Caller>> callers_; // by secret; guarded by mutex_
    std::optional<Acceptor<CallChannel>> acceptor_;
};

} // namespace rowq::cli
