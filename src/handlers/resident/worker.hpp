// A worker is one connection of a handler's process, and runs one job at a time.
#pragma once

#include "handlers/resident/channel.hpp"

#include <sys/types.h>

#include <memory>
#include <set>

namespace rowq::handlers::resident {

using Clock = std::chrono::steady_clock;
using Time = Clock::time_point;

// A worker's first message.
struct Hello {
    std::optional<std::set<std::string>> kinds = {}; // empty: it takes every job
    std::set<std::string> notified_kinds = {};       // it is told how their jobs were settled
    int stop_signal = 0;                             // goes with each request to stop; 0: none

    // Throws ProtocolError.
    [[nodiscard]] static Hello read(const Json& message);
    [[nodiscard]] bool handles(const std::string& kind) const {
        return !kinds || kinds->contains(kind);
    }
};

// The process at the other end of some workers: a child of `rowq work`, or a program that embeds a Python worker.
// Thread safe. Only wait_for_end() blocks.
//
// A `reason` completes "the process is replaced, because ..".
class Process {
public:
    struct Ending {
        bool was_killed = false;     // by rowq
        bool was_terminated = false; // by SIGTERM or SIGINT, as from a service manager
        std::string how = {};        // such as "was killed by signal 9 (Killed)"
        std::string last_output = {};
    };

    virtual ~Process() = default;

    virtual void note_hello(const Hello& hello) = 0;
    // Returns false if it is retiring. Otherwise end_job() must follow.
    [[nodiscard]] virtual bool begin_job() = 0;
    // `member` is the process that has run the job, which may be a child of this one.
    virtual void end_job(pid_t member) = 0;

    // A retiring process gets no more jobs. It is expected to exit once its connections are closed.
    virtual void retire(const std::string& reason) = 0;
    [[nodiscard]] virtual bool is_retiring() const = 0;
    virtual void send_signal(pid_t member, int signal) = 0;
    // Returns false if it was killed or had exited already, or cannot be killed.
    virtual bool kill(const std::string& reason) = 0;
    // Returns once neither the process nor any of its children runs.
    [[nodiscard]] virtual Ending wait_for_end() = 0;
};

struct Worker {
    Worker(platform::Descriptor connected, std::shared_ptr<Process> its, pid_t peer)
        : channel(std::move(connected)), process(std::move(its)), pid(peer) {}

    // Tells it what it has done wrong, and kills its process.
    void expel(const ProtocolError& error);

    Channel channel;
    const std::shared_ptr<Process> process;
    const pid_t pid; // at the other end of the socket
    std::optional<Hello> hello;
    std::optional<Time> ready_since; // when it last sent a pong, or an outcome that stands for one
};

} // namespace rowq::handlers::resident
