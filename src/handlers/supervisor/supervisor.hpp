// Keeps the processes of one resident command running.
//
// The engine stays in this process. So a handler that blocks cannot lose its job's lease, and all handlers share two
// database connections.
#pragma once

#include "handlers/resident/workers.hpp"
#include "handlers/supervisor/child_process.hpp"

namespace rowq::handlers::resident {

// Thread safe.
class Supervisor {
public:
    using Log = std::function<void(LogLevel, const std::string&)>;

    // Begins to start the processes. The watchdog must outlive this object.
    Supervisor(
        const Watchdog& watchdog, ResidentCommand command, Workers::Options options, Log log);
    // Closes the connections, waits for the processes to exit, and kills those that do not.
    ~Supervisor();
    Supervisor(const Supervisor&) = delete;
    Supervisor& operator=(const Supervisor&) = delete;

    // Waits for the first worker. Throws std::runtime_error if a process has ended before that.
    [[nodiscard]] Hello wait_for_hello();
    // Returns a function that says why no worker can take a job, or else returns "". A process that is merely being
    // replaced is no problem. The function may outlive this object.
    [[nodiscard]] std::function<std::string()> problem_reader() const;

    const std::shared_ptr<Workers> workers;

private:
    struct Child {
        std::shared_ptr<ChildProcess> process;
        bool has_successor = false, has_said_hello = false, is_slow = false;
        bool has_proved_itself = false; // it has had a job, or has been ready for a while
    };

    struct Published {
        std::mutex mutex; // guards what follows
        std::condition_variable changed;
        std::optional<Hello> first_hello;
        std::string problem;
    };

    void run(const std::stop_token& stop);
    void start_processes();
    // Returns whether the process has ended.
    [[nodiscard]] bool look_after(Child& child, bool is_stopping);
    void note_slow_start(Child& child, Clock::duration age);
    void note_failed_start(const std::string& failure);
    void publish_state();
    void wait_for_change() const;

    const Watchdog& watchdog_;
    const ResidentCommand command_;
    const Log log_;
    const std::shared_ptr<platform::PollableFlag> changed_ =
        std::make_shared<platform::PollableFlag>();

    // Only for the thread.
    std::list<Child> children_;
    std::vector<std::size_t> vacancies_; // the number of workers of each process that is missing
    bool has_worked_ = false;            // some worker has said hello
    int failed_starts_ = 0;              // in a row
    Time next_start_;
    std::string last_failure_;

    const std::shared_ptr<Published> published_ = std::make_shared<Published>();

    std::jthread thread_;
};

} // namespace rowq::handlers::resident
