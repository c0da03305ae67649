// The MySQL and MariaDB implementation of Connection.
#pragma once

#include "core/storage/db/connect_hooks.hpp"
#include "core/storage/db/connection.hpp"
#include "core/storage/db/database_kind.hpp"
#include "core/storage/db/fork.hpp"
#include "core/storage/db/mysql/bound_statements.hpp"
#include "core/storage/db/mysql/connect.hpp"
#include "core/storage/db/mysql/handle.hpp"
#include "core/storage/db/mysql/session_state.hpp"

#include <rowq/error.hpp>

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <list>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace rowq::detail::db {

// Tracks a MySQL session's lock timeouts, so that they are sent only when they change.
class MysqlLockTimeouts {
public:
    explicit MysqlLockTimeouts(std::chrono::milliseconds statement_timeout) noexcept
        : response_timeout_(
              std::max<std::chrono::milliseconds>(statement_timeout, slack + Seconds(1))) {}

    // The statement timeout, extended if the server's lock timeout could not fire before it.
    [[nodiscard]] std::chrono::milliseconds response_timeout() const { return response_timeout_; }

    void invalidate() noexcept { current_ = unknown; }

    // Returns the SET statement for the lock timeouts that `frame` needs, or empty if none is
    // needed. With `follows`, statements sent directly after a settlement keep its timeouts, so a
    // worker that alternates between settling and claiming does not have to switch them.
    [[nodiscard]] std::optional<std::string> update(const Frame& frame, bool follows) {
        if (frame.lock_wait != nullptr) {
            if (std::exchange(current_, retried) == retried) return std::nullopt;
            // The metadata lock timeout stays long: it applies to COMMIT, which is not retried.
            const auto metadata = std::chrono::floor<Seconds>(response_timeout_) - slack;
            return statement(1, std::min(metadata, Seconds(30)).count(), 0);
        }
        if (current_ == retried ? follows : !frame.begin) return std::nullopt;
        const auto seconds = std::chrono::ceil<Seconds>(frame.limits.lock).count();
        if (std::exchange(current_, seconds) == seconds) return std::nullopt;
        const std::string value = seconds == 0 ? "DEFAULT" : std::to_string(seconds);
        return statement(value, value, "DEFAULT");
    }

private:
    using Seconds = std::chrono::seconds; // both servers count whole seconds
    static constexpr Seconds slack{3};    // a timeout of one second can take two to fire
    static constexpr std::int64_t unknown = -1;
    static constexpr std::int64_t retried = -2; // the timeouts for Frame::lock_wait are in effect

    static std::string statement(const auto& row, const auto& metadata, const auto& total) {
        return fmt::format(
            "SET SESSION innodb_lock_wait_timeout = {}, lock_wait_timeout = {}"
            " /*M! , max_statement_time = {} */",
            row, metadata, total);
    }

    std::chrono::milliseconds response_timeout_;
    std::int64_t current_ = 0; // lock timeout in seconds, 0 (default), `unknown` or `retried`
};

// State shared by all connections to one database. Must outlive them.
struct MysqlShared {
    std::string name; // the connection URL without its password
    std::chrono::milliseconds statement_timeout{};
    SocketWatchdog watchdog;
};

class MysqlConnection final : public Connection {
public:
    // `handle` must come from connect_mysql().
    MysqlConnection(MysqlHandle handle, MysqlShared& shared) noexcept
        : shared_(shared), handle_(std::move(handle)) {}
    void set_up(const OnConnect& hook);

    // Gives each statement a round trip of its own. Galera needs this: it may report success for a
    // commit that it has rolled back, if another statement follows in the same message.
    void send_one_at_a_time() noexcept { one_at_a_time_ = true; }

    Results run(std::span<const Call> calls, Frame frame) override;
    [[nodiscard]] std::pair<RunResult, RunResult> run_both(
        const Run& first, const Run& second) override;
    Result run_user(std::span<const Call> calls) override;
    void rollback() noexcept override;
    void savepoint() override;
    void rollback_to_savepoint() override;
    [[nodiscard]] std::string_view library() const noexcept override {
        return library_of(Kind::mysql);
    }
    [[nodiscard]] NativeSession native() override;
    void reset_session() noexcept override;
    void prepare(const Query& query) override;
    // Also true while a transaction's named locks or idle timeout have yet to be removed.
    [[nodiscard]] bool in_transaction() const noexcept override {
        return is_open() || names_locked_ || has_idle_timeout_;
    }

    [[nodiscard]] bool transaction_intact() const noexcept override {
        return is_open() && !session_state_.transaction_ended();
    }

    // Also polls the socket, to detect that the server has closed an idle connection.
    [[nodiscard]] bool usable() const noexcept override;
    [[nodiscard]] int socket() const noexcept override;
    void close() noexcept override;

private:
    friend class MysqlSessionState;

    // Describes one run's statements within a multi-statement message.
    struct RunLayout {
        std::size_t before = 0; // number of setup statements before the calls
        std::span<const Call> calls = {};
        bool commits = false; // includes an explicit COMMIT
        bool locks = false;   // takes named locks
        bool unlocks = false; // releases named locks after the COMMIT
        bool writes = false;  // commits its changes, explicitly or by autocommit
        bool sets_idle_timeout = false;
        bool restores_idle_timeout = false; // after the COMMIT
    };

    template <class Work>
    auto with_timeout(
        std::chrono::milliseconds limit, const Work& work, bool waits_for_locks = false);
    template <class Work>
    auto with_timeout(const Work& work) {
        return with_timeout(shared_.statement_timeout, work);
    }
    [[nodiscard]] RunLayout append_run(const Run& run, bool& in_transaction, bool follows = false);
    [[nodiscard]] std::optional<Error> try_writes(
        std::span<const Call> calls, Frame frame) override;
    [[nodiscard]] Results run_once(std::span<const Call> calls, Frame frame);
    [[nodiscard]] Results retry_while_locked(const Run& blocked, bool resumes, Error error);
    void start_message(std::string_view text = {});
    void add(std::string_view statement, const Parameters& parameters = {});
    [[nodiscard]] bool is_open() const noexcept; // whether a transaction is open
    void send();
    [[nodiscard]] Results receive(const RunLayout& layout);
    Result next_result(bool may_be_committed, bool with_names = false);
    [[nodiscard]] Result call_result(const Call& call, bool may_be_committed);
    [[nodiscard]] Results run_one_by_one(std::span<const Call> calls, Frame frame);
    [[nodiscard]] Result run_bound(const Call& call);
    Result command(std::string_view text, bool may_commit = true, bool with_names = false);
    void suspend_session_state(const Run& run);
    void clean_up_after_transaction();
    void apply_required_settings();
    [[noreturn]] void fail(bool may_be_committed) {
        fail(failure_of(handle_.get()), may_be_committed);
    }
    [[noreturn]] void fail(const MysqlFailure& failure, bool may_be_committed);
    void check_connected() const;

    MysqlBoundStatements bound_; // destroyed after handle_, so freeing statements does no I/O
    MysqlShared& shared_;
    MysqlHandle handle_;
    CloseOnFork close_on_fork_{static_cast<int>(mysql_get_socket(handle_.get()))};
    std::string message_; // the outgoing message; the buffer is reused
    bool one_at_a_time_ = false;
    std::list<std::string> unsent_; // if one_at_a_time_: the statements after message_
    MysqlSessionState session_state_{*this};
    SessionSetup setup_{*this};
    std::optional<SocketWatchdog::Timeout> timeout_;
    std::chrono::milliseconds limit_{0}; // the timeout of the current operation
    bool busy_ = false;                  // there may be unread results
    bool first_ = false;        // the next result is the first, which send() has already awaited
    bool first_failed_ = false; // the first result is an error
    bool writes_ = false;       // the statements whose results are being read commit changes
    bool names_locked_ = false;
    bool has_idle_timeout_ = false; // see RunOptions::idle
    Results completed_;             // results of the calls before the one that failed
    MysqlLockTimeouts lock_timeouts_{shared_.statement_timeout};
};

} // namespace rowq::detail::db
