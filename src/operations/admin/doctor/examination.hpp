// The state of one run of Admin::doctor(): what the checks have in common, and the report.
#pragma once

#include "core/engine/claim/open_queue.hpp"
#include "core/engine/preflight/startup_checks.hpp"
#include "core/foundation/runtime/deadline.hpp"
#include "core/storage/db/database.hpp"
#include "operations/admin/job_tables.hpp"
#include "operations/admin/source.hpp"
#include "operations/sql/doctor.hpp"

#include <rowq/diagnosis.hpp>

#include <chrono>
#include <cstdint>
#include <exception>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

namespace rowq::detail::admin {

// A subscription with default options that never starts. It stands in for the table's workers.
// `target` must outlive this object.
class ModelSubscription {
public:
    // Runs the first step of the startup checks, and generates the statements if it finds nothing.
    explicit ModelSubscription(const Target& target);
    ModelSubscription(const ModelSubscription&) = delete;
    ModelSubscription& operator=(const ModelSubscription&) = delete;

    [[nodiscard]] const preflight::Findings& table_errors() const noexcept { return table_errors_; }
    [[nodiscard]] preflight::StartupChecks& checks() noexcept { return checks_; }

    // These throw the table_errors(), if there are any.
    [[nodiscard]] const claim::Planned& planned() const;
    [[nodiscard]] sql::TableSql table_sql() const;

    // Asks the database how it would run one of the statements for a queue, if one is known.
    // Empty if that kind of statement has no plan.
    [[nodiscard]] std::optional<sql::ReadPlan> explain(
        const sql::Statement& statement, const std::optional<std::string>& queue) const;

private:
    const Target& target_;
    std::string queue_; // empty: the startup checks do not depend on it
    SubscriptionOptions options_;
    preflight::Request request_;
    preflight::StartupChecks checks_;
    preflight::Findings table_errors_;
    std::optional<claim::Planned> planned_;
};

// A view of a database for code that must neither change nor wait for anything.
// Adds short timeouts to every statement, refuses writes, and hides SQLite's lock files. This lets
// the doctor reuse code that would otherwise wait for a locked table or create the lock directory.
// SQLite's reads wait only for an exclusive lock, and then as long as the connection URL says.
class ReadOnlyDatabase final : public db::Database {
public:
    // The shortest lock timeout that MySQL supports. Routine locks, as of autovacuum, are shorter.
    static constexpr std::chrono::seconds lock_timeout{1};
    static constexpr std::chrono::seconds response_timeout{5};

    explicit ReadOnlyDatabase(std::shared_ptr<db::Database> database) noexcept
        : database_(std::move(database)) {
        set_timeline(database_->timeline());
    }

    [[nodiscard]] db::Kind kind() const noexcept override { return database_->kind(); }
    [[nodiscard]] std::string name() const override { return database_->name(); }
    [[nodiscard]] db::Server server() override { return database_->server(); }
    [[nodiscard]] db::Cluster cluster() const noexcept override { return database_->cluster(); }
    db::Results read(std::span<const db::Call> calls, db::RunOptions limits = {}) override;
    void prepare(std::span<const db::Query> queries) override;

    // These throw.
    db::Results transact(const Work& work, db::RunOptions limits = {}) override;
    [[nodiscard]] std::unique_ptr<db::PooledTransaction> open_transaction(db::RunOptions) override;
    [[nodiscard]] std::unique_ptr<db::UserSession> wrap_connection(void* handle) override;

    // These are left to the database's owner.
    void reserve(std::size_t) override {}
    void set_shutdown_deadline(runtime::RealTime) noexcept override {}
    void close() noexcept override {}
    void reopen() noexcept override {}

private:
    std::shared_ptr<db::Database> database_;
};

// Not thread safe.
class Examination {
public:
    // Does not connect. Throws `closed` if the broker is gone.
    Examination(const Source& source, const DoctorOptions& options);

    // Runs a check. If it throws, it is listed as skipped, with `grant` as the fix for a missing
    // privilege. Several calls may have the same name.
    void run(
        std::string_view name, const std::function<void()>& check, std::string_view grant = {});
    // Sorts the findings and hands over the report.
    [[nodiscard]] DoctorReport finish() &&;

    void add(Finding finding);
    // Adds the finding unless the report has enough with its code and severity.
    void add_example(Finding finding);
    // Whether the report has a finding with this code and this fact. A missing fact counts as "".
    [[nodiscard]] bool has_found(
        std::string_view code, std::string_view fact, std::string_view value) const;
    // Adds a finding for each row that the probe selects, and returns whether there was one.
    bool add(const sql::Probe& probe);
    // Reports privileges that workers need and the user lacks.
    void add_missing_privileges(Severity severity, std::string message, const std::string& grants);
    // Records that the running check is incomplete.
    void skip(std::string reason, std::string fix = {});

    [[nodiscard]] const DoctorOptions& options() const noexcept { return options_; }
    [[nodiscard]] db::Database& database() const noexcept { return *database_; }
    [[nodiscard]] const Source& source() const noexcept { return source_; }
    [[nodiscard]] const sql::DoctorSql& queries() const;
    [[nodiscard]] db::Result read(const std::string& text) const;
    // Runs a statement, and returns false if the user lacks a privilege for it.
    [[nodiscard]] bool is_permitted(const std::string& text) const;
    // The table as described, which need not exist.
    [[nodiscard]] sql::TableSql described() const;

    // Makes the functions below throw, so that no check waits for the table or repeats its problem.
    void give_up_on_table(std::string reason) { table_problem_ = std::move(reason); }
    void require_table() const;

    // Each of these reads the database once, and then repeats its result or its exception.
    [[nodiscard]] const Target& target();
    [[nodiscard]] ModelSubscription& subscription();
    [[nodiscard]] const TableStats& stats();
    [[nodiscard]] const LiveState& live();

    // The queue with the most due jobs. Empty if there is none, or if stats() fails.
    [[nodiscard]] std::optional<std::string> largest_queue();

private:
    template <class T>
    struct Cached {
        std::unique_ptr<T> value;
        std::exception_ptr error;
    };
    template <class T, class Load>
    T& cached(Cached<T>& entry, const Load& load);

    DoctorOptions options_;
    std::shared_ptr<db::Database> database_;
    Source source_;
    std::string table_problem_;
    Cached<Target> target_;
    Cached<ModelSubscription> subscription_;
    Cached<TableStats> stats_;
    Cached<LiveState> live_;
    std::string check_; // the name of the running check
    DoctorReport report_;
};

// Formats an age for evidence, as "90 s".
[[nodiscard]] std::string age_text(std::chrono::microseconds age);

// An error's message with the server's text, but without the table name.
[[nodiscard]] std::string reason_of(const Error& error);

// The checks of Admin::doctor() that need more than one query. The others are sql::Probe objects.
// table_checks.cpp: whether workers can start and claim. The first two come before all others,
// because they decide whether the table can be used.
void check_table_lock(Examination& exam);
void check_table(Examination& exam);
void check_access(Examination& exam);
void check_indexes(Examination& exam);
void check_claim_plan(Examination& exam);
void check_locked_rows(Examination& exam);

// server_checks.cpp
void check_read_only_server(Examination& exam);
void check_cluster(Examination& exam);
void check_pooler(Examination& exam);
void check_transport(Examination& exam);
void check_clock(Examination& exam);
void check_session_timeouts(Examination& exam);
void check_session_visibility(Examination& exam);
void check_statements(Examination& exam);
void check_sqlite_permissions(Examination& exam);
void check_sqlite_wal(Examination& exam);

// worker_checks.cpp: the control tables, and what they say about queues and workers.
void check_control_tables(Examination& exam);
void check_feature_privileges(Examination& exam);
void check_registration(Examination& exam);
void check_workers(Examination& exam);
void check_declarations(Examination& exam);
void check_pauses(Examination& exam);
void check_schedules(Examination& exam);
void check_scheduled_jobs(Examination& exam);
void check_fifo_groups(Examination& exam);

// key_checks.cpp: the partition keys that are held up, and the limits that apply to nothing.
void check_keys(Examination& exam);
void check_limits(Examination& exam);

// push_checks.cpp: whether a push can succeed.
void check_push(Examination& exam);
void check_ids(Examination& exam);

// history_checks.cpp: how each host, kind and job has fared. It comes before check_progress(), which
// adds what only heartbeats and rows show.
void check_history(Examination& exam);

// progress.cpp: whether jobs get done, whatever the cause may be.
void check_progress(Examination& exam);

// waits.cpp: whether waiting jobs will ever run.
void check_waits(Examination& exam);

// Without this option, a pasted command would change a job or queue of the default table.
[[nodiscard]] std::string table_option(const Examination& exam);
[[nodiscard]] std::string queue_option(
    const std::string& queue); // empty for a queue without a name

// A key or queue that has waited this long by itself is probably not about to recover.
inline constexpr std::chrono::hours long_hold{24};

// Runs the test of a privilege. False if it fails for another reason, or the feature is not in use.
[[nodiscard]] bool lacks_privilege(const Examination& exam, const sql::FeaturePrivilege& needed);

// Puts the queue first, unless it has no name because the table has no queue column.
[[nodiscard]] Evidence about_queue(const std::string& queue, Evidence facts);

// Reports the findings of a startup check under one code. Throws the error of a statement that
// failed for a reason other than the table's definition.
void add_startup_findings(Examination& exam, const char* code, const preflight::Findings& findings);

// Looks at an SQLite database from outside. Never opens its files, because closing one would release
// this process's locks.
// Empty for a database server or an in-memory database.
[[nodiscard]] std::string sqlite_path(const Examination& exam);

// The size of the write-ahead log; 0 if there is none.
[[nodiscard]] std::int64_t sqlite_wal_bytes(const std::string& path);

// Names the process that holds the write lock for `period` without committing or writing to the
// log. Returns as soon as that is ruled out.
[[nodiscard]] std::optional<std::string> idle_sqlite_writer(
    const std::string& path, std::chrono::milliseconds period);

} // namespace rowq::detail::admin
