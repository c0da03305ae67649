// Carries out the `rowq step` and `rowq job` calls of running commands. Only the worker holds a
// job's claim, so it makes the calls to Workflow on their behalf.
//
// Each of those commands connects anew, and sends the calls of the handler protocol. Its first message has the
// job's secret. The socket has a random name, but anyone may be able to reach it, so both ends check the other's user.
#pragma once

#include "core/foundation/platform/sockets.hpp"
#include "handlers/acceptor.hpp"
#include "handlers/exec/run_command.hpp"
#include "handlers/resident/channel.hpp"
#include "handlers/resident/dispatcher.hpp"

#include <rowq/delivery.hpp>

#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <string>

namespace rowq::handlers {

inline constexpr const char* job_secret_variable = "ROWQ_JOB_SECRET";

// Whether the other end of a Unix socket belongs to this user.
[[nodiscard]] bool is_own_peer(const platform::Descriptor& socket);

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
            CallServer& server, Command& command, std::span<const Delivery> jobs, bool is_batch,
            std::shared_ptr<resident::JobTable> table);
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
    void serve(const std::shared_ptr<resident::Channel>& channel);

    platform::LocalListener listener_{"rowq." + unguessable_name()};
    std::mutex mutex_;
    std::map<std::string, std::shared_ptr<Caller>> callers_; // by secret; guarded by mutex_
    std::optional<Acceptor<resident::Channel>> acceptor_;
};

} // namespace rowq::handlers
