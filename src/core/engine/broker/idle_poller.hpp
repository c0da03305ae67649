// Polls for the subscriptions of a broker, and for the services of their tables.
#pragma once

#include "core/engine/broker/feature.hpp"
#include "core/engine/broker/priority_watch.hpp"
#include "core/engine/notify/table_poll.hpp"
#include "core/foundation/platform/pollable_flag.hpp"
#include "core/foundation/runtime/service.hpp"
#include "core/storage/db/database.hpp"

#include <list>
#include <map>
#include <memory>
#include <set>
#include <vector>

namespace rowq::detail::broker {

// Sends one round trip per table and second. It asks for the due jobs of all queues, so a thousand idle
// subscriptions cost little more than one, and it carries the questions of the table's TablePoll. A
// subscription that wants an earlier poll gets one more, which it shares with others that do. The poller also
// has consumers release prefetched jobs that have gone stale, notices a failover, and reports when
// the pool has reconnected.
class IdlePoller {
public:
    // `consumers` must outlive this object and not change.
    IdlePoller(
        const runtime::Runtime& runtime, db::Database& database, Observer& observer,
        const Consumers& consumers);

    // `changes` signals writes by other processes, and may be null. Throws std::system_error if the system is out
    // of threads.
    void start(notify::TablePolls tables, std::unique_ptr<db::CommitWatcher> changes);
    void stop() noexcept;
    // Call after each claim, under any mutex, with the poll that its subscription wants next.
    void claim_returned(const std::optional<consume::QueuePacer::Poll>& poll) noexcept;

private:
    struct Request {
        consume::Consumer* consumer;
        consume::Consumer::WakeEpoch epoch;
        const sql::Statement* question;
    };
    using Answers = std::vector<consume::Wakeups::Answer>;

    using Requests = std::vector<Request>;               // that one statement answers
    using Subscribers = std::vector<consume::Consumer*>; // of one table
    using Time = runtime::Time;
    enum class Occasion : std::uint8_t { early_poll, table_poll, external_write };

    [[nodiscard]] Time step(Time now);
    void watch_commits(const std::stop_token& stop);
    [[nodiscard]] bool was_read_only();
    [[nodiscard]] Time next_early_poll() const;
    [[nodiscard]] Time due_time(const consume::QueuePacer::Poll& poll) const noexcept;
    void look_after_consumers();
    void measure_rate(Time now);

    // What to send for one table.
    struct Plan {
        Requests claims;                                // these claim instead of asking
        std::map<std::string_view, Requests> questions; // by the text of their statement

        void add(consume::Consumer& consumer, const consume::Wakeups::Poll& poll);
    };
    [[nodiscard]] Plan plan_table_poll(const Subscribers& subscribers) const;
    [[nodiscard]] Plan plan_early_poll(const Subscribers& subscribers) const;
    [[nodiscard]] static Plan plan_after_write(const Subscribers& subscribers);
    void poll(Occasion occasion);
    // Returns whether it has answered the questions.
    bool poll_together(
        std::string_view name, const Plan& plan, Occasion occasion, Answers& answers);
    [[nodiscard]] std::optional<db::Results> send_table_poll(
        notify::TablePoll& table, std::vector<db::Call> calls);
    void poll_alone(const Requests& requests, Answers& answers);
    [[nodiscard]] static db::Call select_due(const Requests& requests);
    static void deliver(const Requests& requests, const db::Result& due_queues, Answers& answers);

    const runtime::Runtime runtime_;
    db::Database& database_;
    Observer& observer_;
    const Consumers& consumers_;
    notify::TablePolls tables_;
    std::map<std::string_view, Subscribers> subscribers_; // by table
    std::set<std::string_view> failing_tables_;           // their last poll for due jobs has failed
    std::unique_ptr<db::CommitWatcher> changes_;
    platform::PollableFlag stopped_;
    std::atomic<bool> has_external_write_ = false;
    std::atomic<bool> is_ticking_ = false; // some consumer may have jobs
    const std::optional<sql::Statement> read_only_ = sql::dialect_for(database_.kind()).read_only();
    Time last_read_only_check_ = database_.timeline().now();
    unsigned polls_since_probe_ = 0;
    std::atomic<double> jitter_ = 1; // multiplies the wait of each early poll
    std::size_t deliveries_ = 0;     // of all consumers, when the rate was last measured
    Time measured_at_ = database_.timeline().now();
    Time next_tick_;
    Time next_table_poll_;
    std::list<PriorityWatch> priority_watches_;
    runtime::Service statistics_;
    runtime::Service polling_;
    std::jthread commit_watcher_; // declared last, because it uses the other members
};

} // namespace rowq::detail::broker
