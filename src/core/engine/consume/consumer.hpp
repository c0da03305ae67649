// Runs one subscription.
#pragma once

#include "core/engine/admission/admission.hpp"
#include "core/engine/claim/claims.hpp"
#include "core/engine/consume/claim_errors.hpp"
#include "core/engine/consume/claimer.hpp"
#include "core/engine/consume/completer.hpp"
#include "core/engine/consume/outlet.hpp"
#include "core/engine/consume/queue_inspector.hpp"
#include "core/engine/consume/scheduler.hpp"
#include "core/engine/consume/shared_pool.hpp"
#include "core/engine/consume/subscription_config.hpp"
#include "core/engine/consume/task_runner.hpp"
#include "core/engine/consume/wakeups.hpp"
#include "core/engine/consume/worker_threads.hpp"

#include <rowq/health.hpp>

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
    Observer& observer;
    claim::DisconnectMonitor& monitor;
    claim::Settler& settler;
    const runtime::Runtime& runtime;
    ThreadPool& threads;
    std::atomic<std::size_t>& idle_workers;
    std::function<void()> on_drained; // called when a draining subscription's queue is empty
    std::function<void(std::string_view table, std::string_view group)> wake;
    // Called under a consumer's mutex when it may be leaving due jobs behind.
    std::function<void(Consumer&)> on_full;
    // Called under a consumer's mutex when a claim has returned, with the poll that must follow.
    std::function<void(const std::optional<PollPacer::Poll>&)> on_claim;
    // The signals that a worker blocks while it calls handlers, whose child processes inherit the mask.
    sigset_t handler_signal_mask;
};

// Owns the mutex around a Scheduler and performs its actions outside that mutex. The workers drive
// the scheduler themselves, so there is no dispatcher thread. A job flows one way:
// Claimer -> Scheduler -> TaskRunner -> Completer. Thread safe.
class Consumer final : private Completer::Listener {
public:
    using Time = Scheduler::Time;
    using WakeEpoch = Scheduler::WakeEpoch;

    // `config` must outlive the consumer. `queue` has passed the startup checks.
    // `pool` is null unless it shares its workers.
    Consumer(
        const SubscriptionConfig& config, claim::Queue queue, BrokerContext context,
        std::shared_ptr<SharedPool> pool);
    ~Consumer() override;
    Consumer(const Consumer&) = delete;
    Consumer& operator=(const Consumer&) = delete;

    // Starts the first worker. Throws std::system_error if the system is out of threads.
    void start();
    void wait_for_first_claim(std::chrono::milliseconds timeout);

    // Reports a change to the observer. Pausing releases the jobs that have not started.
    // `groups` are the paused FIFO groups of a subscription to all of them.
    void set_paused(bool paused, const admission::Names& groups = {});
    void set_suspended(bool suspended); // the program's own pause, which is not reported
    // Calls `change`, which returns whether it has changed the gate's rules, and returns that. A change
    // releases the jobs that have not started.
    bool change_gate(const std::function<bool()>& change);

    struct Status {
        SubscriptionHealth health;
        JobList started;
        std::vector<Id> skipped;       // undecodable jobs that claims leave out
        bool blocked = false;          // no job can start until a stuck one ends
        std::size_t pool_size = 0;     // of its shared pool, if any
        std::size_t stuck_workers = 0; // its busy workers, if all its jobs are stuck
        std::vector<WorkerProblem> problems = {};
    };
    [[nodiscard]] Status status() const;
    [[nodiscard]] JobSupervisor& supervisor() noexcept { return supervisor_; }
    [[nodiscard]] admission::Admission& admission() noexcept { return admission_; }
    [[nodiscard]] Wakeups& wakeups() noexcept { return wakeups_; }

    [[nodiscard]] const SubscriptionConfig& config() const noexcept { return config_; }
    [[nodiscard]] const claim::Queue& queue() const noexcept { return queue_; }
    [[nodiscard]] const Reporter& reporter() const noexcept { return reporter_; }
    [[nodiscard]] bool drained() const;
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

private:
    using Lock = std::unique_lock<std::mutex>;

    [[nodiscard]] claim::ClaimCallbacks claim_callbacks();

    void limit_workers(std::size_t usable);

    // Members that take a Lock are called with it held and release it while they do I/O.
    void work();
    void run_task(Lock& lock, JobList jobs);
    void prepare_claim(Scheduler::Claim& claim, Time now); // needs the lock
    void finish_claim(Lock& lock, const Scheduler::Claim& claim, Claimer::Reply reply);
    void inspect_queue(bool idle, WakeEpoch epoch);
    void report_unless_stopping(const Error& error) const;
    [[nodiscard]] JobList started_jobs() const;

    [[nodiscard]] bool outcome_may_wait(const Job& job, Completer::Caller caller) const;
    void wake_threads(Time now) noexcept; // needs the lock
    void dispatch(Time now) noexcept;     // needs the lock
    void rebalance(Time now) noexcept {
        if (pool_) pool_->rebalance(scheduler_, now);
    }
    void unlock_and_release(Lock& lock) noexcept;

    Advice on_settling(Job& job, Completer::Caller caller) override;
    void on_done(Job& job, bool committed, Scheduler::Feedback feedback) noexcept override;
    void on_lost(const Id& id);

    static inline thread_local const Consumer* current_ = nullptr;

    const SubscriptionConfig& config_;
    Inbox* const inbox_ = config_.options->inbox.get(); // null: workers call the handler
    BrokerContext context_;
    claim::Queue queue_;
    Reporter reporter_{context_.observer, queue_};
    std::stop_source shutdown_;
    ClaimErrors claim_errors_;
    std::unique_ptr<claim::Claims> claims_;
    admission::Admission admission_;
    QueueInspector inspector_{queue_, reporter_};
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

    std::shared_ptr<SharedPool> pool_;
    std::mutex own_mutex_;
    std::mutex& mutex_ = pool_ ? pool_->mutex() : own_mutex_; // guards all that follows
    std::condition_variable changed_;
    Scheduler scheduler_;
    WorkerThreads workers_;
    bool has_started_ = false, has_claimed_ = false;
    const SharedScheduler shared_{
        mutex_, scheduler_, pool_.get(), [this](Time now) { dispatch(now); }};
    Wakeups wakeups_;
    std::optional<Outlet> outlet_; // with an inbox
};

} // namespace rowq::detail::consume
