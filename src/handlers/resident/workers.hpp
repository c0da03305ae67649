// Gives each job to a worker that is able to take it.
//
// A job that was sent to a frozen process could run nowhere else until that process was killed. So a worker first
// has to answer a ping. One that is slow to answer loses its turn, and no job is claimed for it until it answers.
#pragma once

#include "core/foundation/platform/pollable_flag.hpp"
#include "handlers/resident/claim_limit.hpp"
#include "handlers/resident/conversation.hpp"
#include "handlers/resident/settlements.hpp"

#include <rowq/config.hpp>

#include <condition_variable>
#include <deque>
#include <list>
#include <map>
#include <thread>
#include <variant>

namespace rowq::handlers::resident {

inline constexpr std::chrono::seconds default_kill_after{5};
// That of BrokerOptions. With `default_kill_after`, a job is given back before Kubernetes kills its worker, at 30 s.
inline constexpr std::chrono::seconds default_grace{20};

// Returns the options for the broker. A handler outside it enforces its timeout itself, because it can kill a process
// or abort a request.
template <class Options>
[[nodiscard]] Options without_timeout(Options options) {
    options.timeout.reset();
    return options;
}

// The workers of one command. Create it with std::make_shared(). Thread safe.
class Workers : public std::enable_shared_from_this<Workers> {
public:
    struct Options {
        std::chrono::milliseconds grace;
        std::function<bool()> is_stopping; // whether the broker is shutting down
        std::shared_ptr<Settlements> settlements;
        std::function<void(const std::string&)> warn;
    };

    explicit Workers(Options options);
    ~Workers();
    Workers(const Workers&) = delete;
    Workers& operator=(const Workers&) = delete;

    // The worker gets jobs once it has said hello.
    void add(std::shared_ptr<Worker> worker);

    // From now on, tells the limit how many workers its pool can use.
    void report_to(const std::shared_ptr<ClaimLimit>& limit);

    // Returns a handler for the broker, which enforces the timeout of `options` itself. `kind` is empty if it takes
    // several. `limit` is that of its pool. The handler gives a job back if it has no worker.
    using Handler = std::function<Outcome(const std::optional<std::string>&, const Delivery&)>;
    [[nodiscard]] Handler handler(
        std::string kind, const Config::JobOptions& options, std::shared_ptr<JobTable> table,
        std::shared_ptr<ClaimLimit> limit);

    // Call it when a process has begun to retire, or `is_down` has changed: the command cannot be started.
    void update(bool is_down);

    // Call it after the broker has stopped. Sends the remaining notices, and closes the free workers' connections.
    void close();

private:
    using WorkerPtr = std::shared_ptr<Worker>;
    struct Waiting {
        WorkerPtr worker;
        Time since;
    };

    using Limit = std::shared_ptr<ClaimLimit>;

    [[nodiscard]] Outcome run(
        const std::optional<std::string>& payload, const Delivery& job, const JobSettings& settings,
        const Limit& limit);
    [[nodiscard]] WorkerPtr acquire_for(const Delivery& job, const Limit& limit);
    [[nodiscard]] WorkerPtr acquire(const Limit& limit, const std::function<bool()>& gives_up);
    [[nodiscard]] bool answers(const WorkerPtr& worker);
    void remove(const WorkerPtr& worker);
    void make_free(WorkerPtr worker);
    [[nodiscard]] Outcome postpone_unhandled(const std::string& kind);
    void talk(Conversation& conversation, const std::optional<std::string>& payload);
    [[nodiscard]] bool is_unwanted(const Delivery& job) const;
    [[nodiscard]] bool is_stopping_soon() const;
    void notify_when_settled(
        const WorkerPtr& worker, const std::optional<std::string>& payload, const Delivery& job,
        const JobSettings& settings, bool has_acked, bool has_timed_out);
    void send_large_notice(const WorkerPtr& worker, const Json& notice);
    void send_orphaned_notices();
    void watch(const std::stop_token& stop);

    // These need the mutex.
    void watch_waiting_workers(Time now);
    void take(const WorkerPtr& worker, const Limit& limit);
    void end_use(const WorkerPtr& worker);
    void remove_retiring();
    [[nodiscard]] std::size_t count_idle(Time pinged_after) const;
    void report_usable();

    const Options options_;
    // Guards what follows, and is locked before that of a conversation, a process or a limit.
    std::mutex mutex_;
    bool is_down_ = false;
    std::condition_variable changed_, has_notice_;
    std::deque<WorkerPtr> free_;
    std::list<Waiting> silent_;           // they owe a hello, or the answer to a ping
    std::list<Waiting> reserved_;         // for the notice about their last job
    std::set<const Worker*> notified_;    // a notice is being sent to them
    std::map<const Worker*, Limit> busy_; // each with the limit of its job's pool
    std::map<Limit, std::size_t> limits_; // those that it reports to, each with its busy workers
    std::list<std::monostate> turns_; // of the threads in acquire(), so that none is passed over
    std::list<Conversation*> conversations_;
    std::deque<Json> orphaned_notices_;     // their own worker is gone
    std::optional<Waiting> being_notified_; // of one of those
    std::set<std::string> unhandled_kinds_;
    bool is_watcher_idle_ = false;
    bool is_closing_ = false, is_closed_ = false;
    Time give_up_at_ = Time::max(); // on the remaining notices

    platform::PollableFlag watcher_woken_;
    std::jthread watcher_, notifier_;
};

} // namespace rowq::handlers::resident
