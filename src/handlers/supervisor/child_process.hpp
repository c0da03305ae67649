// One run of a resident command, with all the processes that it starts.
#pragma once

#include "core/foundation/platform/pollable_flag.hpp"
#include "handlers/exec/output_relay.hpp"
#include "handlers/exec/run_command.hpp"
#include "handlers/resident/worker.hpp"
#include "handlers/supervisor/private_listener.hpp"

#include <condition_variable>

namespace rowq::handlers::resident {

struct ResidentCommand {
    Command command;            // only its text, environment, folder and `stdout_to_stderr` apply
    std::size_t workers = 1;    // of all processes together
    std::size_t processes = 1;  // at most `workers`
    std::size_t max_jobs = 0;   // after which a process is replaced; 0: no limit
    std::size_t max_memory = 0; // likewise, in bytes
};

// The methods of Process are thread safe. The others are for the supervisor's thread, which must outlive the process.
class ChildProcess final : public Process, public std::enable_shared_from_this<ChildProcess> {
public:
    struct State {
        std::optional<Hello> hello; // that of its first worker
        std::size_t jobs = 0;       // that it has begun
        std::size_t running_jobs = 0;
        std::optional<Time> retired_at; // or the end of its last job, if that was later
        std::string reason;             // for its retirement; may be empty
        bool was_killed = false;
    };

    // Starts the command. Sets `changed` whenever the supervisor has to act. Throws std::runtime_error.
    ChildProcess(
        const Watchdog& watchdog, const ResidentCommand& command, std::size_t workers,
        std::shared_ptr<const platform::PollableFlag> changed);

    void note_hello(const Hello& hello) override;
    [[nodiscard]] bool begin_job() override;
    void end_job(pid_t member) override;
    void retire(const std::string& reason) override;
    [[nodiscard]] bool is_retiring() const override;
    void send_signal(pid_t member, int signal) override;
    bool kill(const std::string& reason) override;
    [[nodiscard]] Ending wait_for_end() override;

    [[nodiscard]] State state() const;
    // These two become readable when accept() and reap() have something to do. Either may be -1.
    [[nodiscard]] int listener() const noexcept {
        return listener_ ? listener_->socket().get() : -1;
    }
    [[nodiscard]] int exit_descriptor() const noexcept { return exited_.get(); }
    // Returns a worker that has connected, or null.
    [[nodiscard]] std::shared_ptr<Worker> accept();
    // If the command has exited, kills what it has left, and returns how it has ended.
    [[nodiscard]] std::optional<Ending> reap();

    [[nodiscard]] pid_t pid() const noexcept { return pid_; }
    const Time started_at = Clock::now();
    const std::size_t workers;

private:
    [[nodiscard]] OutputRelay::Options relay_options(bool to_stdout);
    void retire_locked(const std::string& reason);

    const Watchdog& watchdog_;
    const std::size_t max_jobs_, max_memory_;
    const std::shared_ptr<const platform::PollableFlag> changed_;
    std::optional<PrivateListener> listener_; // until all workers have connected
    std::vector<std::weak_ptr<Worker>> connections_;
    pid_t pid_ = 0; // also of its session
    platform::Descriptor exited_;

    mutable std::mutex mutex_; // guards what follows
    std::condition_variable ended_;
    State state_;
    bool has_exited_ = false; // so its id may be reused
    std::string last_output_;
    std::optional<Ending> ending_;

    OutputRelay stdout_relay_, stderr_relay_; // last, because they use the mutex
};

} // namespace rowq::handlers::resident
