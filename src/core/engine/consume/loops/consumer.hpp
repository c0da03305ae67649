// Runs one subscription. This is what its two kinds have in common: SessionConsumer and RoundConsumer.
#pragma once

#include "core/engine/admission/admission.hpp"
#include "core/engine/claim/claims.hpp"
#include "core/engine/consume/deliver/completer.hpp"
#include "core/engine/consume/deliver/subscription_config.hpp"
#include "core/engine/consume/deliver/task_runner.hpp"
#include "core/engine/consume/loops/claim_errors.hpp"
#include "core/engine/consume/loops/claimer.hpp"
#include "core/engine/consume/loops/idle_detector.hpp"
#include "core/engine/consume/loops/outlet.hpp"
#include "core/engine/consume/loops/queue_inspector.hpp"
#include "core/engine/consume/loops/subscription_status.hpp"
#include "core/engine/consume/loops/wakeups.hpp"
#include "core/engine/consume/loops/worker_threads.hpp"
#include "core/foundation/platform/threads.hpp"

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <csignal>
#include <functional>
#include <future>
#include <memory>
#include <mutex>
#include <optional>
#include <utility>

namespace rowq::detail::consume {

class Consumer;

// What the consumers of one broker share.
struct BrokerContext {
    // Guards all consumers, because a pool or a round looks at several. Never hold it during a call to the
    // database, a handler, the Completer or the Reporter.
    std::mutex& mutex;
    Observer& observer;
    claim::DisconnectMonitor& monitor;
    claim::Settler& settler;
    const runtime::Runtime& runtime;
    ThreadPool& threads;
    std::atomic<std::size_t>& idle_workers;
    std::function<void()> on_drained; // called when a draining subscription's queue is empty
    std::function<void(std::string_view table, std::string_view group)> wake;
    // Called under the mutex when a consumer may be leaving due jobs behind.
    std::function<void(Consumer&)> on_full;
    // Called under the mutex when a claim has returned, with the poll that must follow.
    std::function<void(const std::optional<QueuePacer::Poll>&)> on_claim;
    // The signals that a worker blocks while it calls handlers, whose child processes inherit the mask.
    sigset_t handler_signal_mask;
};

// Keeps the subscription's books in an Intake, and has its worker threads. A job flows one way:
// Claimer -> Intake -> TaskRunner -> Completer. Thread safe. The destructor of a subclass must call join().
class Consumer : protected Completer::Listener {
public:
    using Time = runtime::Time;
    using WakeEpoch = QueuePacer::WakeEpoch;

    ~Consumer() override;
    Consumer(const Consumer&) = delete;
    Consumer& operator=(const Consumer&) = delete;

    // Lets it claim. Throws std::system_error if the system is out of threads.
    void start();
    void wait_for_first_claim(std::chrono::milliseconds timeout);

    // Reports a change to the observer. Pausing releases the jobs that have not started.
    // `groups` are the paused FIFO groups of a subscription to all of them.
    void set_paused(
        bool paused, const admission::Names& groups = {},
        std::string_view until = "until \"rowq resume\"");
    // See Admission. A job of the key that has been claimed is released when its turn comes.
    void set_key_pause(const std::string& key, Time until);
    void set_suspended(bool suspended); // the program's own pause, which is not reported
    // Calls `change`, which returns whether it has changed the gate's rules, and returns that. A change
    // releases the jobs that have not started.
    bool change_gate(const std::function<bool()>& change);

    [[nodiscard]] SubscriptionStatus status() const;
    [[nodiscard]] JobSupervisor& supervisor() noexcept { return supervisor_; }
    [[nodiscard]] const JobSupervisor& supervisor() const noexcept { return supervisor_; }
    [[nodiscard]] admission::Admission& admission() noexcept { return admission_; }
    [[nodiscard]] Wakeups& wakeups() noexcept { return wakeups_; }

    [[nodiscard]] const SubscriptionConfig& config() const noexcept { return config_; }
    [[nodiscard]] const claim::Queue& queue() const noexcept { return queue_; }
    [[nodiscard]] const Reporter& reporter() const noexcept { return reporter_; }
    [[nodiscard]] bool drained() const;
    // Whether a claim has found as many jobs as it asked for since the last call.
    [[nodiscard]] bool take_backlog() noexcept { return had_full_claim_.exchange(false); }
    // Waits until no job is in flight, and none can start without a wake-up or the passing of time. Returns
    // false at the deadline.
    [[nodiscard]] bool wait_until_quiet(runtime::Deadline deadline);
    [[nodiscard]] std::size_t finished_deliveries() const;
    // When to try again for the due jobs that this process holds back, or `never` if there are none.
    [[nodiscard]] Time held_until() const;
    [[nodiscard]] bool is_worker_thread() const noexcept { return current_ == this; }

    // Releases unstarted jobs that lost their claim or waited too long for a worker, which the workers
    // cannot do while they are all busy. Call it several times a second, until it returns false
    // because no job or claim is in flight.
    bool release_stale();

    // The steps of a shutdown, in order. The waits return false at their deadline.
    void stop_scheduling();
    void interrupt_handlers();
    void release_unstarted();
    [[nodiscard]] bool wait_for_jobs(runtime::Deadline deadline);
    std::size_t release_running(runtime::Deadline deadline); // returns how many jobs were released
    [[nodiscard]] bool wait_for_claims(runtime::Deadline deadline);
    void wait_for_settlements(runtime::Deadline deadline);
    // Waits until no thread uses this consumer any more, however long handlers take.
    void join();

protected:
    using Lock = std::unique_lock<std::mutex>;

    // `config` must outlive the consumer. `queue` has passed the startup checks.
    Consumer(
        const SubscriptionConfig& config, claim::Queue queue, BrokerContext context,
        std::shared_ptr<WorkerBudget> budget);

    // A worker thread. It has the lock, except inside unlocked() and while it waits.
    struct Worker {
        Lock lock;
        // The mask stays from job to job, which saves two system calls for each.
        std::optional<platform::ScopedSignalMask> handler_mask = {};
    };

    // The functions from here on need the lock.

    // The loop of a worker, which goes on while wait_for_work() returns true.
    virtual void work(Worker& worker) = 0;
    // When work() will have something to do, if nothing else happens.
    [[nodiscard]] virtual Time next_work(Time now) const noexcept = 0;
    [[nodiscard]] virtual std::size_t prefetch() const noexcept { return 0; }
    // Whether it is better to claim than to ask first whether jobs are due.
    [[nodiscard]] virtual bool claims_without_asking() const { return false; }
    virtual void start_claiming() = 0;       // throws std::system_error
    virtual void on_change(Time) noexcept {} // of the intake or its share
    virtual void stop_claiming(Lock&) {}     // waits for threads other than the workers

    // Returns once next_work() has come, or false if the worker should exit. Meanwhile, it releases jobs and
    // inspects the queue.
    [[nodiscard]] bool wait_for_work(Worker& worker);

    // Calls `call` without the lock. Another worker takes over whatever else is due.
    template <class Call>
    auto unlocked(Worker& worker, const Call& call) {
        const Unlocked scope(*this, worker.lock);
        return call();
    }

    // Starts the next task, calls its handler, and marks the jobs that have an outcome as settling.
    struct Run : TaskRunner::Result {
        JobList task;
    };
    [[nodiscard]] Run run_task(Worker& worker);

    [[nodiscard]] Claim prepared(Claim claim, Time now);
    void end_claim(const Claim& claim, Claimer::Reply reply, Time now);

    [[nodiscard]] Time next_start() const noexcept {
        return inbox_ == nullptr ? intake_.next_start() : Time::max(); // see Outlet
    }
    // Lets threads act on a change of the intake.
    void dispatch(Time now) noexcept;
    void post_demand(Time now) noexcept;
    void unlock_and_release(Lock& lock) noexcept;

private:
    class Unlocked {
    public:
        Unlocked(Consumer& consumer, Lock& lock) noexcept;
        ~Unlocked();
        Unlocked(const Unlocked&) = delete;
        Unlocked& operator=(const Unlocked&) = delete;

    private:
        Consumer& consumer_;
        Lock& lock_;
    };

    [[nodiscard]] claim::ClaimCallbacks claim_callbacks();
    [[nodiscard]] const sql::Statement* poll_question() const;
    void limit_workers(std::size_t usable);
    void run_worker();
    void announce(Time now) noexcept;
    void wake_threads(Time now) noexcept;
    void inspect_queue(const IdleDetector::Inspection& inspection);
    void report_unless_stopping(const Error& error) const;
    [[nodiscard]] JobList started_jobs() const;

    void on_settling(Job& job) override;
    void on_done(Job& job, bool committed, Feedback feedback) noexcept override;
    void on_lost(const Id& id);

    static inline thread_local const Consumer* current_ = nullptr;

protected:
    const SubscriptionConfig& config_;
    Inbox* const inbox_ = config_.options->inbox.get(); // null: workers call the handler
    BrokerContext context_;
    claim::Queue queue_;
    Reporter reporter_{context_.observer, queue_};
    std::stop_source shutdown_;
    ClaimErrors claim_errors_;
    std::unique_ptr<claim::Claims> claims_;
    admission::Admission admission_;
    QueueInspector inspector_{queue_, reporter_, claims_->key_watch()};
    JobSupervisor supervisor_{config_, queue_, reporter_, [this] { return started_jobs(); }};
    DeliveryHistory delivery_history_;
    OutcomePolicy policy_;
    Completer completer_;
    // Jobs hold weak_ptrs to this non-owning pointer; join() waits until no job is using it.
    std::shared_ptr<Completer> completer_handle_;
    std::future<void> completer_unused_;
    Claimer claimer_{config_,       queue_,    admission_,        delivery_history_,    supervisor_,
                     claim_errors_, reporter_, completer_handle_, shutdown_.get_token()};
    TaskRunner runner_{config_, queue_, supervisor_, policy_, completer_, reporter_};
    std::atomic<bool> had_full_claim_ = false;

    std::mutex& mutex_ = context_.mutex; // guards all that follows
    const std::shared_ptr<WorkerBudget> budget_;
    Intake intake_;
    WorkerThreads workers_;

private:
    std::condition_variable changed_;
    std::size_t unlocked_workers_ = 0; // inside unlocked()
    bool has_started_ = false, has_claimed_ = false;
    const SharedIntake shared_{mutex_, intake_, [this](Time now) { dispatch(now); }};
    IdleDetector idle_{shared_, queue_, inspector_, delivery_history_, reporter_};
    Wakeups wakeups_;
    std::optional<Outlet> outlet_; // with an inbox
};

} // namespace rowq::detail::consume
