// One subscription at work: its workers claim for themselves, run the handler and settle.
#pragma once

#include "broker/claim_ahead.hpp"
#include "broker/claim_pacer.hpp"
#include "broker/exchanges.hpp"
#include "broker/idle_workers.hpp"
#include "broker/job.hpp"
#include "broker/key_lines.hpp"
#include "broker/redelivery_tracker.hpp"
#include "broker/threads.hpp"
#include "claim/claims.hpp"
#include "claim/opening.hpp"

#include <rowq/detail/handler.hpp>
#include <rowq/observer.hpp>
#include <rowq/subscription.hpp>

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <deque>
#include <functional>
#include <future>
#include <map>
#include <memory>
#include <memory_resource>
#include <mutex>
#include <optional>
#include <random>
#include <set>
#include <string>
#include <unordered_set>
#include <vector>

namespace rowq::detail::broker {

// What a subscription is made of before its broker starts.
struct Setup {
    Table table;
    std::string group;
    bool row_mode = false;
    Handler handler;
    std::shared_ptr<SubscriptionOptions> options;
};

// What all services of a broker share.
struct Surroundings {
    db::Database& database;
    const Clock& clock;
    Observer& observer;
    claim::Watcher& watcher;
    claim::Settler& settler;
    claim::Keeper& keeper;
    Threads& threads;                                                // for workers
    std::atomic<std::size_t>& idle_workers;                          // of all subscriptions
    std::atomic<std::size_t>& claims;                                // of theirs, under way
    std::map<std::string, std::shared_ptr<claim::TableGate>>& gates; // by table
    std::function<void()> on_drained; // called once a service's queue is empty, from a worker
    std::function<void(std::string_view table, std::string_view group)> wake; // who reads them
};

class Service {
public:
    Service(Setup setup, Surroundings surroundings);
    ~Service();

    // Waits until nothing of it runs any more, and may refer to the other services. Done by the destructor at the latest.
    void end();

    // The checks of a subscription; throws the first that fails. start() comes after.
    void open(const sql::Dialect& dialect, std::chrono::milliseconds default_lease);
    void close() noexcept; // as before open()
    void start();          // the first worker; the others start when there is work for them

    // Returns when the first claim has been made, or after a while.
    void wait_until_looked(std::chrono::milliseconds limit);

    void wake(std::string_view group = "");

    // How often it was woken, if nothing is in work and no row was due since the last time.
    [[nodiscard]] std::optional<ClaimPacer::Ticket> rests_since() const;

    // To where nobody tells of rows that other processes write.
    void adapt_polling();

    // Workers start when there is work, and end when there is none for long. Where all that run are with handlers, and more may run, somebody else has to
    // look whether there is work, and to tell.
    [[nodiscard]] bool unattended() const;
    [[nodiscard]] bool wants_look(
        ClaimPacer::Time now, std::chrono::milliseconds tick) const; // if unattended
    [[nodiscard]] const claim::Queue& queue() const noexcept { return *queue_; }
    [[nodiscard]] ClaimPacer::Ticket begin_look() const;
    void looked(bool due, ClaimPacer::Ticket begun);
    void look_failed(const Error* told); // null: nothing to tell
    [[nodiscard]] const Setup& setup() const noexcept { return setup_; }
    [[nodiscard]] bool drains() const noexcept { return setup_.options->drain; }
    [[nodiscard]] bool drained() const;

    // Connections it needs so that no worker waits for one.
    [[nodiscard]] std::size_t connections() const noexcept;
    // Each delivery in work has one, else all share few.
    [[nodiscard]] bool keeps_connections() const noexcept;

    // Whether a handler of this subscription is what calls.
    [[nodiscard]] bool calls_from_here() const noexcept;

    // The steps of stopping. The first two wait for nothing: no new claims; deliveries in work are asked to stop.
    void start_no_more();
    void begin_stop();
    void give_back_ready(); // rows that no handler has seen
    // The same for those that have waited long for a worker, since another process may have one, and for those that are lost.
    void give_back_stale();
    // False if deliveries are still in work at the deadline.
    [[nodiscard]] bool wait_until_idle(std::chrono::steady_clock::time_point deadline);
    // False if some are still under way: until the deadline, or for as long as makes sense.
    [[nodiscard]] bool wait_for_claims(std::chrono::steady_clock::time_point deadline);
    // Releases the rows of handlers that still run; returns how many are back. Until the deadline at most.
    std::size_t release_rest(std::chrono::steady_clock::time_point deadline);
    // Until the deadline at most: outcomes and rows given back are on their way.
    void wait_until_settled(std::chrono::steady_clock::time_point deadline);

    // For jobs: whoever locks it keeps the service from being destroyed.
    [[nodiscard]] std::weak_ptr<Service> self() const noexcept { return self_; }

    // For jobs. Begins the settlement; its verdict goes to the job. Throws for a row that was released.
    // waits: for the verdict, so sooner is better than many together.
    void settle(const std::shared_ptr<Job>& job, Outcome outcome, bool waits = true);
    void fail(const std::shared_ptr<Job>& job, const std::exception& error) noexcept;
    // Tells the verdict; returns what the handler is to hear of it.
    std::optional<Error> settled(Job& job, const std::exception_ptr& refused) noexcept;
    void give_up(Job& job) noexcept;
    void finished(Job& job) noexcept;

private:
    // How things stood when a claim began: what happened meanwhile it may not have seen.
    struct Beginning {
        ClaimPacer::Ticket ticket;
        std::uint64_t finished;
        bool passes_keys;
        bool wary;
    };

    // Of the rows remembered; more are forgotten and run again at once.
    static constexpr std::size_t most_refused = 10'000;

    // Of the outcomes that no commit holds yet: with more, no row is claimed.
    static constexpr std::size_t most_settling = 2'000;

    // A cap below that leaves no attempt to lose by waiting for a worker: then nothing is claimed ahead.
    static constexpr int fewest_attempts = 3;

    // Of the rows that wait for others of their partition key: with more, a claim asks for few.
    static constexpr std::size_t most_in_lines = 1'000;

    using Jobs = std::vector<std::shared_ptr<Job>>;

    struct RowHash {
        std::size_t operator()(const Job* job) const { return std::hash<Id>()(job->id()); }
    };
    struct SameRow {
        bool operator()(const Job* a, const Job* b) const { return a->id() == b->id(); }
    };

    void call_worker();
    void alert();
    void wake_for_due(std::string_view group = "");
    [[nodiscard]] bool nobody_looks() const noexcept;
    void work();
    [[nodiscard]] std::shared_ptr<Job> next(std::unique_lock<std::mutex>& lock);
    [[nodiscard]] std::shared_ptr<Job> first_ready();
    [[nodiscard]] std::shared_ptr<Job> start_ready();
    [[nodiscard]] std::size_t most_in_work() const noexcept; // those that handlers keep included
    [[nodiscard]] bool spends_attempts() const noexcept;     // by a claim
    [[nodiscard]] bool one_by_one() const noexcept {
        return setup_.table.fifo() && !setup_.table.all_groups();
    }
    [[nodiscard]] std::size_t limit() const noexcept;
    [[nodiscard]] std::size_t free_workers() const noexcept; // of rows claimed and not handed over
    [[nodiscard]] std::size_t ahead() const noexcept; // of them, those that no worker is free for
    [[nodiscard]] std::size_t claimed_rows() const noexcept; // or about to be
    [[nodiscard]] bool has_batches() const noexcept { return queue_ && queue_->batch > 1; }
    [[nodiscard]] std::size_t asked_for() const noexcept; // by the next claim
    [[nodiscard]] bool has_room() const noexcept;         // for more; a delivery that ends makes it
    [[nodiscard]] bool may_claim(ClaimPacer::Time at = ClaimPacer::Time::clock::now()) const;
    [[nodiscard]] bool wait(std::unique_lock<std::mutex>& lock, ClaimPacer::Time idle_since);
    [[nodiscard]] bool may_end(bool minds) const;
    [[nodiscard]] bool lacks_poll() const;
    std::shared_ptr<Job> claim(
        std::unique_lock<std::mutex>& lock, std::optional<claim::Finished> finished = {});
    struct Arrivals {
        db::Few<std::shared_ptr<Job>, 1> jobs; // in claim order
        std::size_t bytes = 0;                 // of all their rows
        bool full = false;                     // these as in claim::Claimed
        bool everywhere = true;
        bool blocked = false;
    };
    [[nodiscard]] Arrivals arrivals_of(claim::Claimed claimed);
    // What a claim has brought, for those who hear of it.
    struct Accepted {
        std::size_t rows = 0;
        Jobs too_many; // to go back
        bool idle = false;
    };
    [[nodiscard]] Accepted accept(Arrivals arrivals, Beginning beginning);
    void report(Accepted accepted);
    [[nodiscard]] bool is_locked(const Error& error) const noexcept;
    void tell_long_lock() const;
    void admit(std::shared_ptr<Job> job);
    [[nodiscard]] bool pass_keys() const;
    void follow(KeyLines<Job>::Rows rows) noexcept;
    [[nodiscard]] bool may_wait() const noexcept; // for a worker
    [[nodiscard]] bool has_spent(const Arrivals& arrivals) const;
    [[nodiscard]] Jobs waiting_from(std::size_t first);
    [[nodiscard]] bool is_wary() const noexcept;
    [[nodiscard]] bool may_claim_alone() const noexcept;
    [[nodiscard]] Jobs take_suspects(std::size_t first, bool alone);
    [[nodiscard]] Jobs gather_from(std::size_t first);
    [[nodiscard]] bool runs_alone(const Job& job) const noexcept;
    [[nodiscard]] bool may_start(const std::shared_ptr<Job>& job) const;
    void start(Job& job);
    void return_spent(const Jobs& jobs);
    void give_back_unstarted(const Jobs& jobs);
    void lost(const Id& id);
    void check_drained();
    void look_for_unreadable(bool delayed_too);
    bool give_back(claim::Held& held, bool unstarted);
    using HeldRows = std::vector<std::unique_ptr<claim::Held>>;
    [[nodiscard]] HeldRows take_rest();

    // Returns the next row where it came with the settlement.
    [[nodiscard]] std::shared_ptr<Job> run(const std::shared_ptr<Job>& job);
    void run_batch(const std::shared_ptr<Job>& lead);
    void run_together(const Jobs& jobs);
    using Decided = std::vector<std::pair<std::shared_ptr<Job>, Outcome>>;
    void call_batch(
        std::vector<Delivery>& deliveries, std::vector<Delivery>& unreadable, Decided& decided);
    void settle_batch(const Decided& decided);
    void wait_for_commit(const Job& job) const;
    [[nodiscard]] bool is_to_run(const std::shared_ptr<Job>& job, std::optional<Outcome>& decided);
    [[nodiscard]] Outcome undecodable(const Undecodable& error, Job& job);
    [[nodiscard]] std::optional<Outcome> work_on(
        const std::shared_ptr<Job>& job, std::optional<Delivery>& delivery);
    [[nodiscard]] std::optional<Outcome> call_handler(Delivery& delivery, Job& job);
    void put_back(
        Job& job, const std::exception& why,
        std::chrono::milliseconds pause = ClaimPacer::first_backoff);
    void hand_over(Job& job);
    void free_worker(Job& job);
    void leave_work(Job& job);
    void line_up(std::shared_ptr<Job> job);
    [[nodiscard]] bool repeats(const std::shared_ptr<Job>& job) const;
    void set_repeats_aside(std::size_t first);
    void part_repeats(std::size_t first, Jobs& back);
    void begin_return(const Id& id);
    void end_return(const Id& id);
    [[nodiscard]] static bool returns(const Job& job);
    [[nodiscard]] bool may_return(const Job& job) const;
    void track_settlement(const Job& job, const Error* failure);
    void track_return(const Job& job);
    void track_attempt(const Job& job, bool conflict = false);
    void update_exclusions(ClaimPacer::Time now);
    [[nodiscard]] std::optional<int> tracked_attempt(const Job& job) const;
    [[nodiscard]] bool runs_before(Job& job) const;
    [[nodiscard]] bool keeps_place(const Job& job) const;
    [[nodiscard]] bool nothing_in_work() const noexcept {
        return in_work_.empty() && settling_ == 0;
    }
    [[nodiscard]] std::optional<claim::Finished> finish(
        const std::shared_ptr<Job>& job, Outcome outcome);
    void send(claim::Finished finished, Job& job);
    [[nodiscard]] std::shared_ptr<Job> settle_and_go_on(
        const std::shared_ptr<Job>& job, Outcome outcome);
    void wake_dead_letters() const;
    void refused(const Job& job, const Error& error);
    void refused(const Id& id, const Error& error);
    void accepted();
    [[nodiscard]] bool was_refused(const Job& job);
    [[nodiscard]] bool interrupted(const Job& job) const;
    [[nodiscard]] bool is_failover(const Job& job, const Error& error) const;
    void keep_for_new_primary(const Job& job, std::optional<Outcome> outcome);
    [[nodiscard]] std::optional<Outcome> resume_after_failover(Job& job);
    [[nodiscard]] Outcome set_aside(Job& job);
    [[nodiscard]] Outcome settleable(Outcome outcome, const Job& job);
    [[nodiscard]] Outcome after_exception(Outcome outcome, const Job& job);
    [[nodiscard]] std::optional<Outcome> after_throw(
        const std::exception& error, const Delivery& delivery, const Job& job);
    [[nodiscard]] Outcome failure_outcome(
        const std::exception& error, const Delivery& delivery, const Job& job);

    [[nodiscard]] const std::string& subscription() const noexcept;
    void tell(Event event, const Job* job = nullptr) const;
    void tell_error(const Error& error, int attempt = 0) const;
    [[nodiscard]] Error caught(
        std::string_view what_failed, std::optional<Id> row = std::nullopt) const;
    [[nodiscard]] double share();

    Setup setup_;
    Surroundings around_;
    std::optional<claim::Queue> queue_;
    std::unique_ptr<claim::Claims> claims_;

    mutable std::mutex mutex_;
    std::condition_variable changed_; // for who waits for an end
    IdleWorkers idle_;
    std::optional<ClaimPacer> pacer_;
    bool follows_server_clock_ = false; // may have filled in when a row is due
    ClaimAhead ahead_{1};
    std::size_t next_batch_ = SIZE_MAX; // rows at most
    std::minstd_rand random_{std::random_device{}()};
    std::deque<std::shared_ptr<Job>> ready_;
    std::deque<std::shared_ptr<Job>>
        repeats_;               // claimed again while a handler that has lost the row goes on
    std::uint64_t claimed_ = 0; // rows so far
    KeyLines<Job> keys_;
    RedeliveryTracker redeliveries_;
    std::atomic<bool> tracks_redeliveries_ = false;  // false: redeliveries_ is empty
    std::pmr::unsynchronized_pool_resource entries_; // they come and go with each message
    std::pmr::unordered_set<Job*, RowHash, SameRow> in_work_{&entries_};
    std::size_t settling_ = 0;    // jobs that were handed over
    std::multiset<Id> returning_; // rows on their way back: not started again before that was told
    std::size_t in_flight_ = 0;
    Exchanges exchanges_; // of them
    bool blocked_ =
        false; // the last claim may have found more if a delivery in work here had ended
    std::uint64_t finished_ = 0; // deliveries
    bool wary_ = false;          // a row in its last attempt is due
    ClaimPacer::Time wary_until_{};
    ClaimPacer::Time last_alone_{}; // was claimed or handed over then
    bool stopping_ = false;
    bool drained_ = false;
    std::set<Id> refused_; // rows whose last settlement here was refused and that are due again
    std::atomic<bool> some_refused_ = false; // of them
    PendingOutcomes pending_outcomes_;
    std::atomic<bool> refusing_ = false; // a settlement was refused since the last that was not
    std::atomic<bool> told_no_delay_ = false;
    std::atomic<std::int64_t> told_unreadable_ = 0; // how many
    std::stop_source stop_;
    std::shared_ptr<Service> self_; // owns nothing
    std::future<void> left_;        // by all who had it locked
    bool looked_ = false;
    std::size_t running_ = 0; // workers that have not ended
    std::atomic<std::size_t> looking_ =
        0; // of them, those that will see for themselves what is to do
};

} // namespace rowq::detail::broker
