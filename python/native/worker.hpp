// Hands jobs to Python's threads, and decides when their process has to end. Knows nothing of
// Python, so all this goes on while a task holds the GIL.
//
// A task that ignores its timeout and the exception after it is *stuck*. Its process takes no more
// jobs, and ends once the others have finished. It ends sooner only if they cannot finish, or if its
// memory runs away. If any of several jobs may be the cause of that, it leaves them as a crash
// would, and the engine finds the right one by running them alone.
#pragma once

#include "engine.hpp"
#include "worker_plan.hpp"

#include <rowq/failure.hpp>
#include <rowq/internal/step_call.hpp>

#include <pthread.h>
#include <unistd.h>

#include <condition_variable>
#include <deque>
#include <list>
#include <thread>

namespace rowq::python {

using Milliseconds = std::chrono::milliseconds;
using Steady = std::chrono::steady_clock;
using TextReceiver = Receiver<std::string>;

// rowq.WorkerOptions documents most of these.
struct WorkerSettings {
    WorkerPlan plan;
    std::map<std::string, OptionValues> tasks = {}; // by kind
    std::map<std::string, std::vector<std::string>> hooks =
        {};                                              // the outcomes that have any, by kind
    std::map<std::string, std::string> death_hooks = {}; // the hook's kind, by the task's
    std::map<std::string, bool> is_async = {};           // by kind
    std::vector<Schedule> schedules = {};
    Milliseconds declaration_age = {};
    Milliseconds stuck_after = {};
    bool drain = false;
    bool uses_main_thread = false; // which then gets SIGURG while its task has to be interrupted
    std::size_t max_jobs = 0, max_memory = 0; // 0: no limit
    bool exports_metrics = false, exports_backlog = false;
};

// Gives an interrupted job back without using an attempt.
void release_job(Delivery& delivery);

// Thread safe. Holds its mutex only briefly, so callers may keep the GIL unless a call says it waits.
class Worker : public std::enable_shared_from_this<Worker> {
public:
    // Who may end the process, which is the only way to stop a thread.
    enum class Mode : std::uint8_t {
        embedded,   // nobody: the worker keeps its jobs until they end
        standalone, // the worker
        supervised, // the worker, which leads a process group, and reports to its supervisor
    };

    // One of the worker's queues.
    struct Source {
        TextReceiver receiver;
        const std::map<std::string, std::string> tasks; // their kinds, by kind or alias
        const bool sync_settle;
        std::size_t free_workers; // guarded by the worker's mutex
    };

    // A job from its start to its settlement. Only the worker's mutex guards `delivery` and the rest.
    struct Job {
        const std::shared_ptr<Worker> worker;
        Source& source;
        const Id id;
        const int attempt;
        const std::string kind, queue, headers, payload;
        const std::optional<std::string> partition_key;
        const bool keeps_result;
        Delivery delivery;
        std::list<std::shared_ptr<Job>>::iterator place = {};
        std::thread::id taker = {}; // the thread that has taken it
        std::optional<Steady::time_point> timed_out_at = {};
        bool is_stuck = false, has_acked = false;
        bool needs_blocked_loop = false, blocks_loop = false; // see note_python_runs()
        std::atomic<bool> was_interrupted = false;            // its task knows that it has to stop
        std::string forced_by = {}; // why rowq has raised in its task, unasked; guarded by the GIL
        std::shared_ptr<StepCall> steps = {}; // those whose functions run
    };

    // Starts the broker, and waits for that. Throws Error.
    Worker(std::shared_ptr<Engine> engine, WorkerSettings settings);
    ~Worker();

    // Returns a job if fewer than `workers` are running. With `waits`, returns null only at the end.
    [[nodiscard]] std::shared_ptr<Job> take(bool waits);
    // For the event loop, after one of its jobs: returns the next if that is at hand and a coroutine.
    // Going through another thread would cost more than a short task.
    [[nodiscard]] std::shared_ptr<Job> take_coroutine();

    // Calls `use` with the job's delivery, which it may settle. Returns false if that has happened.
    bool with_delivery(Job& job, const std::function<void(Delivery&)>& use);

    // Call it regularly with the GIL. While the event loop is blocked, pass its jobs, and the one
    // that blocks it if that is known.
    void note_python_runs(const std::vector<Job*>& on_blocked_loop, const Job* blocker);

    // Waits until the worker has ended, or ends the process. Each byte from the socket `control`, if
    // there is one, is the number of a signal.
    void watch(Mode mode, int control);
    void request_stop();
    // Gives back the running jobs, and waits for the broker to stop. For a process that is exiting.
    void abandon(bool python_can_run = false);
    // True if watch() is about to give running jobs back. Then call block_python() with the GIL.
    [[nodiscard]] bool is_exiting() const noexcept { return exiting_; }
    [[noreturn]] void block_python();
    void set_suspended(bool suspended);

    [[nodiscard]] bool stopping() const noexcept { return stopping_; }
    [[nodiscard]] bool grace_is_over() const noexcept { return Steady::now() >= deadline_.load(); }
    // One line of JSON with the health and the metrics. May wait for 200 ms.
    [[nodiscard]] std::string status();
    [[nodiscard]] Engine& engine() const noexcept { return *engine_; }
    [[nodiscard]] OutcomeNotices& notices() const noexcept { return *notices_; }

private:
    [[nodiscard]] std::unique_lock<std::mutex> locked();
    [[nodiscard]] std::size_t free_slots() const noexcept;
    void subscribe_with_death_hooks(Config::Subscription entry);
    void subscribe(Config::Subscription entry, const std::optional<std::string>& hook_queue);
    [[nodiscard]] std::shared_ptr<Job> take_first();
    void receive();
    void poll_receivers(std::unique_lock<std::mutex>& lock);
    void end(std::string reason, std::optional<Milliseconds> grace);
    void read_signals(int& control);
    void check_timeouts();
    void check_memory();
    void signal_main_thread() const;
    [[nodiscard]] bool has_stuck_job() const;
    [[nodiscard]] bool gives_up() const;
    [[nodiscard]] std::string failure_of(const Job& job) const;
    void stop_tasks();
    void hand_over_notices();
    void report(int supervisor, bool at_once);
    [[noreturn]] void exit_process(Mode mode);

    const pid_t process_ = getpid();
    // With `uses_main_thread`, it is the main thread that creates this object.
    const pthread_t main_thread_ = pthread_self();
    const std::shared_ptr<Engine> engine_;
    const WorkerSettings settings_;
    std::shared_ptr<OutcomeNotices> notices_ = engine_->test_notices;
    std::shared_ptr<Broker> broker_;
    std::optional<Broker> backlog_reader_;
    std::optional<MetricsExporter> exporter_;
    std::deque<Source> sources_;

    std::mutex mutex_; // guards what follows
    std::condition_variable changed_;
    std::list<std::shared_ptr<Job>> running_; // oldest first
    std::deque<std::shared_ptr<Job>> untaken_;
    std::size_t received_ = 0, turn_ = 0;
    bool is_polling_ = false;
    bool ending_ = false; // no more jobs start
    std::string reason_;  // why the process must be replaced; empty for a stop or a drain
    std::string fault_;   // why it must end at once; any of the running jobs may be the cause
    Steady::time_point python_ran_at_ = Steady::now(), loop_ran_at_ = Steady::now();

    std::atomic<bool> stopping_ = false; // the grace period has begun
    std::atomic<Steady::time_point> deadline_ = Steady::time_point::max();
    std::atomic<bool> exiting_ = false, python_is_blocked_ = false;

    // Only for watch().
    int signals_ = 0;
    std::size_t first_excess_ = 0; // the memory in use when it was first seen above the limit
    std::string unsent_;
    Steady::time_point next_report_ = {};
};

} // namespace rowq::python
