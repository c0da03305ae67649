// Several services of a job table ask the database regularly whether there is work: pauses, schedules,
// wake-ups, deferred jobs. The answer is nearly always no, and a round trip for each would make an idle
// process expensive. So they leave their questions for the table's poll, which sends them together.
//
// The poll only saves round trips. If it fails or is late, each service reads by itself, and handles its
// own errors. A question joins the poll again only after it has succeeded, so a table that is locked or
// unreadable spoils one poll, and from then on delays only the services that need it.
#pragma once

#include "core/foundation/runtime/service.hpp"
#include "core/storage/db/database.hpp"

#include <atomic>
#include <list>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <vector>

namespace rowq::detail::notify {

// Collects the questions of one table in one broker. The IdlePoller sends them. Thread safe.
class TablePoll {
public:
    using Time = runtime::Time;

    static constexpr std::chrono::seconds interval{1};
    // A service reads by itself if its answer is this late.
    static constexpr std::chrono::milliseconds max_delay{200};

    explicit TablePoll(db::Database& database) : database_(database) {}

    [[nodiscard]] bool has_questions() const;
    // Call once per interval. Sends `calls` and the due questions in one round trip, and returns the
    // results, which begin with those of `calls`. Returns nothing if any statement fails.
    [[nodiscard]] std::optional<db::Results> send(
        std::vector<db::Call> calls, db::RunOptions limits);
    // Sends the questions now, whether or not they are due.
    void send_all_questions();

    // False while the poll shows that another process does this one's maintenance; see MaintenanceLease.
    [[nodiscard]] bool maintains() const noexcept {
        return database_.timeline().now() >= skips_until_.load();
    }
    void skip_maintenance_until(Time time) noexcept { skips_until_ = time; }

private:
    friend class PolledRead;

    struct Question {
        std::list<db::Query> queries; // copies, because a service may rebuild its statements
        std::vector<db::Call> calls;
        runtime::Service* service = nullptr;
        std::int64_t polls_left = 0;
        std::optional<db::Results> answer;
        Time asked_at, answered_at;
    };

    db::Database& database_;
    std::atomic<Time> skips_until_{};
    mutable std::mutex mutex_; // also guards the questions, once they are posted
    std::vector<std::shared_ptr<Question>> posted_;
};

using TablePolls = std::map<std::string, std::shared_ptr<TablePoll>, std::less<>>; // by table

// A reading that one service repeats: its step calls read() and then repeat(). Not thread safe.
class PolledRead {
public:
    using Time = runtime::Time;

    explicit PolledRead(std::shared_ptr<TablePoll> poll) : poll_(std::move(poll)) {}

    // Returns the poll's answer if there is a recent one to these statements. That answer is for the
    // parameters of the previous call. Otherwise reads, and throws Error if that fails.
    [[nodiscard]] db::Results read(std::vector<db::Call> calls, db::RunOptions limits);
    // When the database was asked for the results of the last read(), and when it answered.
    [[nodiscard]] Time asked_at() const noexcept { return asked_at_; }
    [[nodiscard]] Time answered_at() const noexcept { return answered_at_; }

    // If the last read() has succeeded, has the poll repeat it within `period` and wake `service`, which
    // may be null and must outlive the polling. Returns when to call read() even without an answer.
    Time repeat(runtime::Service* service, std::chrono::seconds period = TablePoll::interval);
    // Whether the answer, or the time that repeat() returned, has come.
    [[nodiscard]] bool is_due(Time now) const;
    [[nodiscard]] Time deadline() const noexcept { return deadline_; }
    // Makes the next read() ask the database.
    void withdraw();

    [[nodiscard]] const TablePoll& poll() const noexcept { return *poll_; }

private:
    const std::shared_ptr<TablePoll> poll_;
    std::shared_ptr<TablePoll::Question> succeeded_, posted_;
    Time asked_at_, answered_at_, deadline_;
};

} // namespace rowq::detail::notify
