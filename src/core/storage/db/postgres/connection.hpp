// The PostgreSQL implementation of Connection.
#pragma once

#include "core/storage/db/connection.hpp"
#include "core/storage/db/database_kind.hpp"
#include "core/storage/db/fork.hpp"
#include "core/storage/db/postgres/connect.hpp"
#include "core/storage/db/postgres/pipeline.hpp"
#include "core/storage/db/postgres/session_state.hpp"
#include "core/storage/db/prepared_statements.hpp"

#include <optional>
#include <string_view>
#include <vector>

namespace rowq::detail::db {

// The prepared statements of one PostgreSQL connection.
// Statements are prepared and described on first use. This costs an extra round trip, because the
// types are needed to encode parameters and to choose the result format. Behind a transaction
// pooler, statements are unnamed: only their types are cached, and every run sends the SQL again.
class PgStatementCache {
public:
    explicit PgStatementCache(const PgShared& shared);

    // Starts a new list of required statements, which are not evicted until the next call.
    void begin_run() noexcept {
        cache_.begin_run();
        missing_.clear();
    }
    void require(const Query& query, std::span<const Value> values = {});
    [[nodiscard]] bool has_missing() const noexcept { return !missing_.empty(); }

    // Call these in order to prepare the missing statements. store() takes the results of the
    // messages that send_prepares() added.
    void send_deallocations(PgPipeline& pipeline);
    void send_prepares(PgPipeline& pipeline);
    void store(std::span<const PgResult> results);

    [[nodiscard]] const PgStatement* find(const Query& query) { return cache_.find(query); }

    // Empties the cache. The server's copies are deallocated before the next prepare, or recurring
    // errors would fill its memory. Behind a transaction pooler there are none to deallocate.
    void clear() noexcept {
        deallocate_all_ = !shared_.pools_transactions();
        cache_.clear();
    }

private:
    const PgShared& shared_;
    PreparedStatements<PgStatement> cache_;
    std::vector<std::pair<const Query*, std::string>> missing_; // to prepare, and their names
    std::string prefix_; // makes statement names unique across connections
    std::uint64_t last_number_ = 0;
    bool deallocate_all_ = false;
};

class PostgresConnection final : public Connection {
public:
    // `handle` must come from connect_postgres().
    PostgresConnection(PgHandle handle, PgShared& shared);
    void set_up(const OnConnect& hook) { session_state_.set_up(hook); }

    Results run(std::span<const Call> calls, Frame frame) override;
    [[nodiscard]] std::pair<RunResult, RunResult> run_both(
        const Run& first, const Run& second) override;
    Result run_user(std::span<const Call> calls) override;
    void reset_session() noexcept override { session_state_.release(); }
    [[nodiscard]] bool transaction_intact() const noexcept override {
        return in_transaction() && !session_state_.transaction_ended();
    }
    void rollback() noexcept override;
    void savepoint() override;
    void rollback_to_savepoint() override;
    [[nodiscard]] std::string_view library() const noexcept override {
        return library_of(Kind::postgres);
    }
    [[nodiscard]] NativeSession native() override;
    [[nodiscard]] std::span<const Query> planner_reset() const noexcept override;
    void prepare(const Query& query) override;
    [[nodiscard]] bool in_transaction() const noexcept override;

    // Also polls the socket, to detect that the server has closed an idle connection.
    [[nodiscard]] bool usable() const noexcept override;
    [[nodiscard]] std::vector<Notification> notifications() override;
    [[nodiscard]] int socket() const noexcept override;
    void close() noexcept override;

private:
    friend class PgSessionState;

    // Describes the messages of a run, in order to match results to them and to classify failures.
    struct SentRun {
        PgPipeline pipeline;
        Deadline deadline;
        LockWaitObserver* lock_wait = nullptr;
        std::size_t before_calls = 0; // number of messages before the first call
        // Number of messages before the commit. If one of them fails, nothing has been committed.
        std::size_t before_commit = 0;
        bool suspends_timeouts = false; // the message before the calls disables server timeouts
        bool names_columns = false;     // the last call's result needs column names
        bool ends_by_commit = false;
        bool commits = false; // commits, either with COMMIT or implicitly at the pipeline's Sync
    };

    [[nodiscard]] std::optional<Error> try_writes(
        std::span<const Call> calls, Frame frame) override;
    [[nodiscard]] std::pair<RunResult, RunResult> run_with_optional(
        const Run& first, const Run* second);
    [[nodiscard]] bool undo_optional_writes() noexcept;
    [[nodiscard]] std::pair<RunResult, RunResult> run_both_directly(
        const Run& first, const Run& second);

    // Runs under the session's current settings, even if a handler has changed them.
    Results run_directly(std::span<const Call> calls, Frame frame);
    [[nodiscard]] Frame effective_frame(const Run& run, bool in_transaction) const;
    [[nodiscard]] Deadline deadline_of(const Frame& frame) const;
    void restore_pipeline_mode();

    [[nodiscard]] Deadline prepare_runs(std::initializer_list<Run> runs);
    void prepare_missing(
        Deadline deadline, const Frame& frame, bool preparing, bool has_savepoint = false);

    [[nodiscard]] SentRun send_run(
        const Run& run, Deadline deadline, bool in_transaction, bool followed);
    void send_begin(PgPipeline& pipeline, const RunOptions& limits);
    void send_idle_timeout(PgPipeline& pipeline, std::chrono::seconds timeout);
    void send_query(PgPipeline& pipeline, const Query& query, const PgParameterArrays& values = {});
    [[nodiscard]] bool suspend_server_timeouts(SentRun& sent) const;
    void finish_sending(SentRun& sent, bool sync = true);
    void command(const char* text);

    [[nodiscard]] Results receive(SentRun& sent);
    void read_results(SentRun& sent, const OnResult& on_result, bool preparing = false);
    [[noreturn]] void fail_statement(const PGresult& failure, bool preparing);
    [[noreturn]] void fail_connection(const PipelineOutcome& outcome, const SentRun& sent);

    PgShared& shared_;
    PgHandle handle_;
    CloseOnFork close_on_fork_{PQsocket(handle_.get())};
    PgStatementCache statements_{shared_};
    PgSessionState session_state_{*this};
    PgParameters parameters_; // buffer that each run reuses
    // Whether the server sets lock_timeout or statement_timeout for this session; empty: unknown.
    std::optional<bool> has_server_timeouts_;
    bool reading_ = false;       // reading results; stays set if an exception interrupts that
    bool stale_ = false;         // an outdated prepared statement may have caused the last error
    bool native_in_use_ = false; // native() has given the libpq handle to the application
    mutable bool ended_ = false; // the server is known to have closed the session
};

} // namespace rowq::detail::db
