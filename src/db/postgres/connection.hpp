// The PostgreSQL implementation of Connection.
#pragma once

#include "db/connection.hpp"
#include "db/deadline.hpp"
#include "db/fork.hpp"
#include "db/kind.hpp"
#include "db/postgres/handle.hpp"
#include "db/postgres/pipeline.hpp"
#include "db/postgres/pooling.hpp"
#include "db/postgres/session_state.hpp"
#include "db/postgres/values.hpp"
#include "db/prepared_statements.hpp"

#include <rowq/dialect.hpp>
#include <rowq/error.hpp>

#include <atomic>
#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace rowq::detail::db {

class PgLockMonitor;

// State shared by all connections to one database. Must outlive them.
struct PgShared {
    std::string name; // the connection URL without its password
    std::chrono::milliseconds statement_timeout{};
    Cutoff cutoff;
    PgLockMonitor* lock_monitor = nullptr;
    std::shared_ptr<const PostgresDialect> dialect;
    // Returns the SQL to send. If a custom dialect rewrites it, `changed` stores the result.
    [[nodiscard]] const std::string& written(const Query& query, std::string& changed) const {
        return dialect ? changed = dialect->statement(query.text()) : query.text();
    }
    // Behind a transaction pooler, each transaction may get a different server session. Statements
    // are then sent unnamed, and each run is a transaction that applies its own settings.
    std::atomic<Pooling> pooling{Pooling::unknown};
    [[nodiscard]] bool pools_transactions() const noexcept {
        return pooling == Pooling::transactions;
    }
};

class PostgresConnection final : public Connection {
public:
    // `handle` must come from connect_postgres().
    PostgresConnection(PgHandle handle, PgShared& shared);

    Results run(std::span<const Call> calls, Frame frame) override;
    [[nodiscard]] std::pair<Ran, Ran> run_both(const Run& first, const Run& second) override;
    Result run_user(std::span<const Call> calls) override;
    void reset_session() noexcept override { session_state_.release(); }
    [[nodiscard]] bool keeps_writes() const noexcept override {
        return in_transaction() && !session_state_.transaction_ended();
    }
    void rollback() noexcept override;
    void savepoint() override;
    void rollback_to_savepoint() override;
    [[nodiscard]] std::string_view library() const noexcept override {
        return library_of(Kind::postgres);
    }
    [[nodiscard]] NativeSession native() override;
    [[nodiscard]] std::span<const Query> plan_as_usual() const noexcept override;
    void prepare(const Query& query) override;
    [[nodiscard]] bool in_transaction() const noexcept override;

    // Also polls the socket, to detect that the server has closed an idle connection.
    [[nodiscard]] bool usable() const noexcept override;
    [[nodiscard]] std::vector<Notification> notifications() override;
    [[nodiscard]] int socket() const noexcept override;
    void close() noexcept override;

private:
    friend class PgSessionState;

    // A statement as the server described it.
    struct Statement {
        std::string name; // empty for an unnamed statement, which the server does not keep
        std::vector<Oid> parameters;
        bool reads_binary = true;
    };

    // Describes the messages of a run, in order to match results to them and to classify failures.
    struct Trip {
        Deadline deadline;
        LockWaitObserver* lock_wait = nullptr;
        std::size_t steps = 0;        // total number of messages
        std::size_t before_calls = 0; // number of messages before the first call
        // Number of messages before the commit. If one of them fails, nothing has been committed.
        std::size_t before_commit = 0;
        bool suspends_timeouts = false; // in the last step before the calls
        bool names_columns = false;     // of the last call
        bool ends_by_commit = false;
        bool commits = false; // explicitly with COMMIT, or implicitly at the Sync
        bool syncs = true;    // false if the run shares the next run's Sync
    };

    // Runs under the session's current settings, even if a handler has changed them.
    Results run_directly(std::span<const Call> calls, Frame frame);
    Results run_once(std::span<const Call> calls, Frame frame);
    [[nodiscard]] Frame framed(const Run& run, bool in_transaction) const;
    [[nodiscard]] Deadline deadline_of(const Frame& frame) const;
    [[nodiscard]] Trip send_run(
        const Run& run, Deadline deadline, bool in_transaction, bool followed);
    [[nodiscard]] Results receive(const Trip& trip);
    [[nodiscard]] Ran received(const Trip& trip);
    void learn(
        std::span<const Query* const> queries, Deadline deadline, bool preparing,
        const Frame& frame = {});
    [[nodiscard]] std::size_t suspend_server_timeouts(const Frame& frame);
    [[nodiscard]] std::size_t begin(const Limits& limits);
    [[nodiscard]] bool is_made_by_sync(const Run& run) const;
    [[nodiscard]] std::size_t limit_locks(std::chrono::milliseconds limit);
    void add_unknown(std::vector<const Query*>& unknown, const Run& run);
    std::size_t send_forgetting(std::size_t coming);
    [[nodiscard]] Statement described(const PGresult& answer, std::string name) const;
    void send(const Statement& statement, const Call& call, const PgLaidOut& parameters);
    void send(const char* text);
    void send_verb(const Query& verb);
    void command(const char* text);
    void take_back();
    [[nodiscard]] static const Query& begin_verb(std::optional<Isolation> isolation);
    [[nodiscard]] static const Query& commit_verb();
    void sent(int accepted);
    void sync(const Trip& trip);
    void read_answers(const Trip& trip, const OnAnswer& on_answer, bool preparing = false);
    void forget_statements();
    [[noreturn]] void refuse(const Collected& collected, bool preparing);
    [[noreturn]] void lose(const Collected& collected, const Trip& trip);
    [[nodiscard]] std::chrono::milliseconds waited_for(const Trip& trip) const;
    [[nodiscard]] Error ended(std::string_view how) const;
    void note(const PGresult& notice) const noexcept;

    PgShared& shared_;
    PgHandle handle_;
    CloseOnFork close_on_fork_{PQsocket(handle_.get())};
    PreparedStatements<Statement> statements_;
    PgSessionState session_state_{*this};
    PgParameters parameters_; // buffer that each run reuses
    std::string prefix_;      // makes statement names unique across connections
    std::uint64_t named_ = 0;
    // Whether the server sets lock_timeout or statement_timeout for this session; empty: unknown.
    std::optional<bool> has_server_timeouts_;
    bool amid_answers_ = false;  // reading results; stays set if an exception interrupts that
    bool stale_ = false;         // an outdated prepared statement may have caused the last error
    bool forgotten_ = false;     // the server still has statements that the cache has dropped
    bool lent_ = false;          // native() has given the libpq handle to the application
    mutable bool ended_ = false; // the server is known to have closed the session
};

} // namespace rowq::detail::db
