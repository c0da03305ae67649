// Gives each job to a worker that is able to take it.
//
// A job that was sent to a frozen process could run nowhere else until that process was killed. So a worker first
// has to answer a ping. One that is slow to answer loses nothing but its turn.
#pragma once

#include "foundation/platform/pollable_flag.hpp"
#include "resident/conversation.hpp"
#include "resident/settlements.hpp"

#include <rowq/config.hpp>

#include <condition_variable>
#include <deque>
#include <list>
#include <thread>
#include <variant>

namespace rowq::cli::resident {

inline constexpr std::chrono::seconds default_kill_after{5};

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

    // Returns a handler for the broker, which enforces the timeout of `options` itself. It waits for a free worker,
    // and throws HandlerNotStarted if none turns up. `kind` is empty if it takes several.
    using Handler = std::function<Outcome(const std::optional<std::string>&, const Delivery&)>;
    [[nodiscard]] Handler handler(
        std::string kind, const Config::JobOptions& options, std::shared_ptr<JobTable> table);

    // While its command cannot be started, jobs do not wait for a worker.
    void set_down(bool is_down) noexcept { is_down_ = is_down; }

    // Call it after the broker has stopped. Sends the remaining notices, and closes the free workers' connections.
    void close();

private:
    using WorkerPtr = std::shared_ptr<Worker>;
    struct Waiting {
        WorkerPtr worker;
        Time since;
    };

    [[nodiscard]] Outcome run(
        const std::optional<std::string>& payload, const Delivery& job,
        const JobSettings& settings);
    [[nodiscard]] WorkerPtr acquire(Time deadline, const std::function<bool()>& gives_up);
    [[nodiscard]] bool answers(const WorkerPtr& worker, std::chrono::milliseconds patience);
    void make_free(WorkerPtr worker);
    [[nodiscard]] Outcome postpone_unhandled(const std::string& kind);
    void talk(Conversation& conversation, const std::optional<std::string>& payload);
    [[nodiscard]] bool is_stopping_soon() const;
    void notify_when_settled(
        const WorkerPtr& worker, const std::optional<std::string>& payload, const Delivery& job,
        const JobSettings& settings, bool has_acked, bool has_timed_out);
    void send_large_notice(const WorkerPtr& worker, const Json& notice);
    void send_orphaned_notices();
    void watch(const std::stop_token& stop);
    void watch_waiting_workers(Time now);

    const Options options_;
    std::atomic<bool> is_down_ = false;
    std::mutex
        mutex_; // guards what follows, and is locked before that of a conversation or a process
    std::condition_variable changed_, has_notice_;
    std::deque<WorkerPtr> free_;
    std::list<Waiting> silent_;       // they owe a hello, or the answer to a ping
    std::list<Waiting> reserved_;     // for the notice about their last job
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

} // namespace rowq::cli::resident
