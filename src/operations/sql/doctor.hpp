// The read-only queries of Admin::doctor(), and the reading of query plans.
#pragma once

#include "core/storage/db/query.hpp"
#include "core/storage/sql/table_sql.hpp"
#include "features/control/sql/control_tables.hpp"

#include <rowq/diagnosis.hpp>

#include <chrono>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace rowq::detail::sql {

// The thresholds that no DoctorOptions field sets. docs/reference/doctor.md quotes them.
namespace threshold {

// The findings per probe. A pile-up has hundreds of victims, and the first few show its cause.
inline constexpr int findings = 5;
// The rows at the head of a queue that are examined for locks.
inline constexpr std::int64_t head_rows = 1'000;
// Skipping this many locked rows costs more than the rest of a claim.
inline constexpr std::int64_t locked_rows = 100;
// Planners rightly scan or sort tables with fewer rows.
inline constexpr std::int64_t planned_rows = 1'000;
// Transactions that cannot be cleaned up yet. Every job takes at least one and leaves a dead row.
inline constexpr std::int64_t retained_transactions = 100'000;
// PostgreSQL's default max_wal_size, beyond which a disk may not have been sized.
inline constexpr std::int64_t retained_wal_bytes = 1 << 30;
// A busy queue collects more dead rows than this between two runs of autovacuum, so they count only
// if no vacuum has ended for ten times the default autovacuum_naptime.
inline constexpr std::int64_t dead_rows = 50'000;
inline constexpr std::chrono::minutes vacuum_pause{10};
// Less unused space is not worth rewriting a table.
inline constexpr std::int64_t bloat_bytes = 32 << 20;
// One session that waits for MultiXact data is chance. Several at one instant are contention.
inline constexpr int multixact_waiters = 3;
// Leaves room for a deployment, during which old and new workers are both connected.
inline constexpr int connection_percent = 80;
// Widening an id column rewrites the table, which has to be planned.
inline constexpr int used_ids_percent = 90;
// 16 times the size at which SQLite normally checkpoints and reuses its log.
inline constexpr std::int64_t sqlite_wal_bytes = 64 << 20;

} // namespace threshold

// The names under which a report lists a problem.
struct Problem {
    const char* check; // probes of the same check are adjacent
    const char* code;
};

// The problems that several databases have.
namespace problems {

inline constexpr Problem invalid_index{"invalid_indexes", "invalid_index"};
inline constexpr Problem default_isolation{"isolation", "default_isolation"};
inline constexpr Problem lock_wait{"lock_waits", "lock_wait"};
inline constexpr Problem old_transaction{"old_transactions", "old_transaction"};
inline constexpr Problem prepared_transaction{"prepared_transactions", "prepared_transaction"};
inline constexpr Problem bloat{"bloat", "bloat"};
inline constexpr Problem locked_rows{"locked_rows", "locked_rows"};
inline constexpr Problem table_locked{"table_lock", "table_locked"};
inline constexpr Problem unsafe_durability{"durability", "unsafe_durability"};
inline constexpr Problem public_write_access{"public_access", "public_write_access"};

} // namespace problems

// A query that returns one row for each occurrence of a problem.
struct Probe {
    struct Fact {
        std::string name;
        std::string expression; // NULL leaves the fact out
    };

    Problem problem;
    Severity severity = Severity::warning;
    std::string message;
    std::vector<Fact> facts;
    std::string fix;          // an expression
    std::string from;         // what follows FROM, without LIMIT
    std::string grant = {};   // gives the privileges that the query needs, if it needs any
    bool reads_table = false; // and so would wait while that is locked

    // Selects the facts, then the fix.
    [[nodiscard]] std::string text() const;
    // One finding for each row that text() has selected.
    [[nodiscard]] std::vector<Finding> findings(const db::Result& rows) const;
};

// The doctor has probes of its own for locks, which name the blocker.
enum class LockWaits : std::uint8_t { included, excluded };

// `facts` must include "session" and "server reports".
[[nodiscard]] Probe statement_wait_probe(
    std::vector<Probe::Fact> facts, std::string fix, std::string from);
// `from` yields rowq_next and rowq_limit: the next id, and the largest possible one.
[[nodiscard]] Probe id_headroom_probe(std::string fix, const std::string& from);

// `from` yields rowq_name, rowq_limit and rowq_used for each connection limit that is nearly reached.
[[nodiscard]] Probe connection_headroom_probe(std::string fix, std::string from);
// `from` yields rowq_setting and rowq_fix for each server setting that risks committed data.
[[nodiscard]] Probe unsafe_durability_probe(std::string from);

// The names of the job table and the control tables, as a list of literals.
[[nodiscard]] std::string own_table_names(const TableSql& t);

// The statements that show a plan. They run in one transaction.
struct ExplainScript {
    std::vector<std::string> before;
    std::string select;        // returns the plan
    bool binds_values = false; // `select` has the placeholders of the explained statement
    std::vector<std::string> after = {};
};

// A query plan for people, and the first step of each kind that makes a claim slow.
struct ReadPlan {
    std::string text;
    std::string scan = {};          // reads the whole table
    std::string sort = {};          // sorts rows before a LIMIT applies
    bool locks_sorted_rows = false; // a locking statement locks every row that `sort` reads
};

class DoctorSql {
public:
    virtual ~DoctorSql() = default;

    // The checks that need nothing but SQL.
    [[nodiscard]] virtual std::vector<Probe> probes(
        const TableSql& t, const DoctorOptions& options) const = 0;

    // The checks of where the tables are and who may write them, which also follow their creation.
    // They read only the catalog.
    [[nodiscard]] virtual std::vector<Probe> setup_probes(const TableSql&) const { return {}; }

    // Finds the writes and commits that have taken max_lock_wait, with what the server says they are
    // doing. Empty if the database does not say.
    [[nodiscard]] virtual std::optional<Probe> statement_waits(
        const TableSql&, const DoctorOptions&, LockWaits) const {
        return {};
    }

    // Selects the quoted name of the sequence behind the id column, or NULL, and whether the user
    // may draw from it (0 or 1). Empty if the table itself counts its ids.
    [[nodiscard]] virtual std::optional<std::string> id_sequence(const TableSql&) const {
        return {};
    }
    // The checks of the next generated id. They use none up. `t` needs its catalog. The control
    // tables are null if they cannot be read.
    [[nodiscard]] virtual std::vector<Probe> id_probes(
        const TableSql&, const std::string& /*sequence*/, const ControlSql*) const {
        return {};
    }

    // Finds many rows at the head of `queue` that are locked for longer than max_lock_wait, not
    // counting `in_flight` rows. Takes no row locks. Empty if the database has no row locks.
    [[nodiscard]] virtual std::optional<Probe> locked_rows(
        const TableSql&, const std::string& /*queue*/, std::int64_t /*in_flight*/,
        const DoctorOptions&) const {
        return {};
    }

    // Statements without effect that wait for a table lock, as a claim would.
    // A user or server may refuse some of them.
    [[nodiscard]] virtual std::vector<std::string> table_lock_tests(const TableSql& t) const = 0;
    // Describes a lock that those statements have hit. May return no row.
    [[nodiscard]] virtual Probe table_lock(const TableSql& t) const = 0;

    // Selects a GRANT if the server silently hides other users' sessions.
    [[nodiscard]] virtual std::optional<std::string> hidden_sessions() const { return {}; }

    // Selects the path of the database's file, if it is embedded.
    [[nodiscard]] virtual std::optional<std::string> database_file() const { return {}; }

    // Changes a CREATE INDEX statement so that it does not block workers, where that is possible.
    [[nodiscard]] virtual std::string online(std::string index_ddl, const Catalog&) const {
        return index_ddl;
    }

    // Plans `statement` as a worker's session would, without running it or locking rows. `values`
    // are examples for its parameters. Empty if this kind of statement has no plan.
    [[nodiscard]] virtual std::optional<ExplainScript> explain(
        const Statement& statement, std::span<const Value> values) const = 0;
    [[nodiscard]] virtual ReadPlan read_plan(const db::Result& result) const = 0;
};

// `kind` must be the one that the server reports, because MySQL's and MariaDB's views differ.
[[nodiscard]] const DoctorSql& doctor_sql(db::Kind kind);

[[nodiscard]] const DoctorSql& postgres_doctor_sql();
[[nodiscard]] const DoctorSql& mysql_doctor_sql();
[[nodiscard]] const DoctorSql& mariadb_doctor_sql();
[[nodiscard]] const DoctorSql& sqlite_doctor_sql();

// Statements without effect that all fail if the user may neither update nor delete jobs.
[[nodiscard]] std::vector<std::string> write_privilege_tests(db::Kind kind, const TableSql& t);

// Leaves out a generated id. A user who may set it can replace the result of a finished job.
[[nodiscard]] std::string grant_pushing(const TableSql& t);
// A statement without effect that fails if the user may not insert jobs. Needs a payload column.
[[nodiscard]] std::string insert_privilege_test(const TableSql& t);

// The fix for a check that may not read a table or a sequence.
[[nodiscard]] std::string grant_reading(std::string_view name);

// A privilege that workers need for a feature.
struct FeaturePrivilege {
    std::string_view feature;
    std::string grant;       // without "TO user"
    std::string test;        // has no effect, and fails without the privilege
    std::string in_use = {}; // selects a row if the feature is in use; empty: it always is
};
[[nodiscard]] std::vector<FeaturePrivilege> feature_privileges(
    const TableSql& t, const ControlSql& control);

// The statement with which a claim finds its jobs, starting at the head of the queue.
[[nodiscard]] const Statement& head_query(const QueuePlan& plan);

// Whether EXPLAIN accepts the statement: it is a query or changes rows.
[[nodiscard]] bool has_plan(const Statement& statement);

} // namespace rowq::detail::sql
