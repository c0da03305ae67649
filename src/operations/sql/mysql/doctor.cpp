// MySQL and MariaDB: the queries of Admin::doctor().
#include "operations/sql/doctor.hpp"

#include "core/foundation/base/never_destroyed.hpp"
#include "core/foundation/base/value_conversions.hpp"
#include "operations/sql/job_locks.hpp"

#include <fmt/format.h>

namespace rowq::detail::sql {

namespace {

constexpr const char* grant_process = "GRANT PROCESS ON *.* TO this user";

// InnoDB's transactions `t` with their sessions `s`. A detached XA transaction has no session.
// Conditions must keep this an outer join. If the server began with the sessions, it could find none
// and never report that the user lacks the privilege to see transactions.
constexpr const char* innodb_sessions =
    "information_schema.innodb_trx t"
    " LEFT JOIN information_schema.processlist s ON s.id = t.trx_mysql_thread_id";

constexpr const char* kill_session = "CONCAT('end that transaction, or run: KILL ', s.id)";

std::string schema_of(const TableSql& t) {
    return t.table.schema().empty() ? "DATABASE()" : literal(t.table.schema());
}

std::string is_job_table(const TableSql& t) {
    return "table_schema = " + schema_of(t) + " AND table_name = " + literal(t.table.relation());
}

// InnoDB reports times in the system's time zone.
std::string seconds_since(std::string_view time) {
    return fmt::format("TIMESTAMPDIFF(SECOND, {}, CONVERT_TZ(NOW(), '+00:00', 'SYSTEM'))", time);
}

std::string lasts(const std::string& seconds, std::chrono::milliseconds limit) {
    return fmt::format("1000 * {} >= {}", seconds, limit.count());
}

// Cuts the text at the first string literal, which could be a payload or a password.
std::string query_start(std::string_view text) {
    return fmt::format("LEFT(SUBSTRING_INDEX(SUBSTRING_INDEX({}, '''', 1), '\"', 1), 200)", text);
}

// Appends the facts about the transaction `t` and its session `s`.
std::vector<Probe::Fact> with_transaction(
    std::vector<Probe::Fact> facts, const std::string& prefix) {
    facts.insert(
        facts.end(),
        {{prefix + "session", "s.id"},
         {prefix + "user", "s.user"},
         {prefix + "database", "s.db"},
         {prefix + "transaction age", "CONCAT(" + seconds_since("t.trx_started") + ", ' s')"},
         {prefix + "query", query_start("t.trx_query")}});
    return facts;
}

// The server does not say cheaply which table a session waits for, so this reads its statement.
std::string session_uses_table(const TableSql& t, std::string_view session) {
    return fmt::format(
        "{0}.id <> CONNECTION_ID() AND LOCATE({1}, {0}.info) > 0"
        " AND ({0}.db = {2} OR LOCATE({2}, {0}.info) > 0)",
        session, literal(t.table.relation()), schema_of(t));
}

Probe mysql_hidden_index(const TableSql& t, bool mariadb) {
    return {
        .problem = problems::invalid_index,
        .severity = Severity::info,
        .message = "an index is hidden from the optimizer, so no query uses it",
        .facts = {{"index", "index_name"}},
        .fix = fmt::format(
            "CONCAT({}, REPLACE(index_name, '`', '``'), '` {}')",
            literal("ALTER TABLE " + t.name + " ALTER INDEX `"),
            mariadb ? "NOT IGNORED" : "VISIBLE"),
        .from = "information_schema.statistics WHERE seq_in_index = 1 AND " + is_job_table(t) +
                (mariadb ? " AND ignored = 'YES'" : " AND is_visible = 'NO'")};
}

Probe mysql_default_isolation(bool mariadb) {
    const std::string level = mariadb ? "@@GLOBAL.tx_isolation" : "@@GLOBAL.transaction_isolation";
    return {
        .problem = problems::default_isolation,
        .severity = Severity::info,
        .message = "the default isolation level is above READ COMMITTED; rowq's sessions override "
                   "it, but other programs that change jobs take gap locks, which block pushes",
        .facts = {{"isolation level", level}},
        .fix = "'in those programs: SET SESSION TRANSACTION ISOLATION LEVEL READ COMMITTED'",
        .from = "DUAL WHERE " + level + " IN ('REPEATABLE-READ', 'SERIALIZABLE')"};
}

Probe mysql_row_lock_wait(const TableSql& t, const DoctorOptions& options, bool mariadb) {
    const auto waited = seconds_since("w.trx_wait_started");
    const std::string blocker =
        mariadb ? "SELECT MIN(blocking_trx_id) FROM information_schema.innodb_lock_waits"
                  " WHERE requesting_trx_id = w.trx_id"
                : "SELECT MIN(blocking_engine_transaction_id)"
                  " FROM performance_schema.data_lock_waits"
                  " WHERE requesting_engine_transaction_id = w.trx_id";
    return {
        .problem = problems::lock_wait,
        .message = "a session that uses the table is waiting for another session's lock",
        .facts = with_transaction(
            {{"session", "p.id"},
             {"waiting for", "CONCAT(" + waited + ", ' s')"},
             {"query", query_start("p.info")}},
            "blocker "),
        .fix = fmt::format(
            "COALESCE({}, 'end the transaction that holds the lock; MySQL names it only if"
            " performance_schema is on')",
            kill_session),
        .from = fmt::format(
            "information_schema.innodb_trx w"
            " STRAIGHT_JOIN information_schema.processlist p ON p.id = w.trx_mysql_thread_id"
            " LEFT JOIN ({}) ON t.trx_id = ({}) WHERE w.trx_state = 'LOCK WAIT' AND {} AND {}"
            " ORDER BY w.trx_wait_started",
            innodb_sessions, blocker, session_uses_table(t, "p"),
            lasts(waited, options.max_lock_wait)),
        .grant = std::string(grant_process) +
                 (mariadb ? "" : "; GRANT SELECT ON performance_schema.data_lock_waits TO it")};
}

Probe mysql_self_deadlock(const TableSql& t, const DoctorOptions& options) {
    const auto waited = seconds_since("t.trx_wait_started");
    return {
        .problem = {.check = problems::lock_wait.check, .code = "self_deadlock"},
        .message = "a write to a table with a foreign key to the jobs is waiting for a row lock; "
                   "if a handler sent it for its own job, it waits for its own worker",
        .facts = with_transaction({{"waiting for", "CONCAT(" + waited + ", ' s')"}}, ""),
        .fix = "'use the lease strategy, or drop the foreign key'",
        .from = fmt::format(
            "{} WHERE {} AND {} ORDER BY t.trx_wait_started", innodb_sessions,
            mysql_waits_in_referencing_table(t), lasts(waited, options.max_lock_wait)),
        .grant = grant_process};
}

Probe mysql_table_lock_wait(const TableSql& t, const DoctorOptions& options) {
    return {
        .problem = problems::lock_wait,
        .message = "a session is waiting for a lock on the whole table",
        .facts =
            {{"session", "p.id"},
             {"waiting for", "CONCAT(p.time, ' s')"},
             {"state", "p.state"},
             {"query", query_start("p.info")}},
        .fix =
            "'end the transaction, LOCK TABLES or DDL that holds the lock; see SHOW PROCESSLIST'",
        .from = fmt::format(
            "information_schema.processlist p WHERE p.state LIKE 'Waiting for %lock' AND {} AND {}"
            " ORDER BY p.time DESC",
            session_uses_table(t, "p"), lasts("p.time", options.max_lock_wait))};
}

// Purge is global, so transactions in every database count.
Probe mysql_old_transaction(const TableSql& t, const DoctorOptions& options) {
    return {
        .problem = problems::old_transaction,
        .message = "an old transaction keeps its locks and can keep InnoDB from purging finished "
                   "jobs, which slows claims",
        .facts = with_transaction({}, ""),
        .fix = fmt::format("CONCAT({}, '; if it is a long handler, use leases')", kill_session),
        .from = fmt::format(
            "{} WHERE t.trx_mysql_thread_id NOT IN (0, CONNECTION_ID()) AND {}"
            " ORDER BY s.db <=> {} DESC, t.trx_started",
            innodb_sessions, lasts(seconds_since("t.trx_started"), options.max_transaction_age),
            schema_of(t)),
        .grant = grant_process};
}

Probe mysql_prepared_transaction(const DoctorOptions& options) {
    const auto age = seconds_since("t.trx_started");
    return {
        .problem = problems::prepared_transaction,
        .message = "a transaction without a session, such as a prepared XA transaction, keeps its "
                   "locks, even across restarts",
        .facts =
            {{"transaction", "CONCAT(t.trx_id)"},
             {"age", "CONCAT(" + age + ", ' s')"},
             {"changed rows", "t.trx_rows_modified"}},
        .fix =
            "'find it with XA RECOVER; then XA COMMIT or XA ROLLBACK, as its coordinator decides'",
        .from = fmt::format(
            "{} WHERE t.trx_mysql_thread_id = 0 AND t.trx_rows_modified > 0 AND {}",
            innodb_sessions, lasts(age, options.max_transaction_age)),
        .grant = grant_process};
}

Probe mysql_purge_lag() {
    return {
        .problem = {.check = "purge", .code = "purge_lag"},
        .message = "InnoDB's purge is behind, so claims read past the rows of finished jobs",
        .facts = {{"history list length", "`count`"}},
        .fix =
            "'end old transactions and snapshots; if there are none, raise innodb_purge_threads'",
        .from = fmt::format(
            "information_schema.innodb_metrics WHERE name = 'trx_rseg_history_len'"
            " AND `count` > {}",
            threshold::retained_transactions),
        .grant = grant_process};
}

Probe mysql_bloat(const TableSql& t) {
    return {
        .problem = problems::bloat,
        .severity = Severity::info,
        .message = "most of the table's file is unused; new jobs reuse the space",
        .facts = {{"unused", "CONCAT(data_free DIV 1048576, ' MB')"}},
        .fix = literal("to free the disk: OPTIMIZE TABLE " + t.name),
        .from = fmt::format(
            "information_schema.tables WHERE {}"
            " AND data_free > GREATEST({}, data_length + index_length)",
            is_job_table(t), threshold::bloat_bytes),
        .reads_table = true};
}

// The session's max_user_connections is the account's limit, if it has one.
Probe mysql_connection_headroom(bool mariadb) {
    return connection_headroom_probe(
        "CONCAT('use fewer workers or smaller pools, or run: ', rowq_fix, 2 * rowq_limit)",
        fmt::format(
            "(SELECT 'max_connections' AS rowq_name, @@max_connections AS rowq_limit,"
            " CAST(variable_value AS signed) AS rowq_used,"
            " 'SET GLOBAL max_connections = ' AS rowq_fix FROM {}.global_status"
            " WHERE variable_name = 'Threads_connected'"
            " UNION ALL SELECT 'max_user_connections', @@SESSION.max_user_connections, COUNT(*),"
            " 'ALTER USER this user WITH MAX_USER_CONNECTIONS '"
            " FROM information_schema.processlist WHERE user = SUBSTRING_INDEX(USER(), '@', 1))"
            " AS rowq_limits WHERE rowq_limit > 0 AND 100 * rowq_used >= {} * rowq_limit",
            mariadb ? "information_schema" : "performance_schema", threshold::connection_percent));
}

Probe mysql_unsafe_durability() {
    const auto unless = [](const char* name, const char* unsafe, const char* fix) {
        return fmt::format(
            "SELECT CONCAT('{0} = ', @@{0}) AS rowq_setting, '{2}' AS rowq_fix FROM DUAL WHERE {1}",
            name, unsafe, fix);
    };
    const std::vector settings{
        unless(
            "innodb_flush_log_at_trx_commit", "@@innodb_flush_log_at_trx_commit IN (0, 2)",
            "SET GLOBAL innodb_flush_log_at_trx_commit = 1"),
        unless(
            "innodb_doublewrite", "CONCAT(@@innodb_doublewrite) IN ('0', 'OFF')",
            "unless the storage writes pages atomically, restart with innodb_doublewrite = ON"),
        unless("sync_binlog", "@@log_bin AND @@sync_binlog <> 1", "SET GLOBAL sync_binlog = 1")};
    return unsafe_durability_probe("(" + joined(settings, " UNION ALL ") + ") AS rowq_unsafe");
}

// An account without a name admits any user, and MariaDB also has PUBLIC. The server shows their
// grants only to a user who may read the schema `mysql`. A grant on a schema may name a pattern.
//
// `grantee` is 'user'@'host'. The condition spells the quote as 39 or _, because MySQL copies it into
// the union with the wrong escapes.
Probe mysql_public_write_access(const TableSql& t) {
    constexpr const char* open_grants = R"(
        (SELECT DISTINCT IF(grantee LIKE '''PUBLIC%', 'PUBLIC', grantee) AS account, target
         FROM (SELECT grantee, privilege_type, '*.*' AS target
               FROM information_schema.user_privileges
               UNION ALL SELECT grantee, privilege_type, CONCAT({quoted_schema}, '.*')
               FROM information_schema.schema_privileges
               WHERE {schema} LIKE table_schema ESCAPE '\'
               UNION ALL SELECT grantee, privilege_type, CONCAT({quoted_schema}, '.', {quoted_table})
               FROM information_schema.table_privileges
               WHERE table_schema = {schema} AND table_name IN ({names})
               UNION ALL SELECT grantee, privilege_type, CONCAT({quoted_schema}, '.', {quoted_table})
               FROM information_schema.column_privileges
               WHERE table_schema = {schema} AND table_name IN ({names})) AS all_grants
         WHERE privilege_type IN ('INSERT', 'UPDATE', 'DELETE', 'DROP')
           AND (ASCII(SUBSTRING(grantee, 2)) = 39 OR grantee LIKE '_PUBLIC_@__')) AS open_grants)";
    return {
        .problem = problems::public_write_access,
        .message = "every user or an anonymous account can write rowq's tables, and so can add, "
                   "change or delete jobs",
        .facts = {{"account", "account"}, {"granted on", "target"}},
        .fix = "CONCAT('REVOKE ALL ON ', target, ' FROM ', account)",
        .from = fmt::format(
            fmt::runtime(open_grants), fmt::arg("schema", schema_of(t)),
            fmt::arg("names", own_table_names(t)),
            fmt::arg("quoted_schema", "CONCAT('`', REPLACE(table_schema, '`', '``'), '`')"),
            fmt::arg("quoted_table", "CONCAT('`', REPLACE(table_name, '`', '``'), '`')"))};
}

class MysqlDoctorSql final : public DoctorSql {
public:
    explicit MysqlDoctorSql(bool mariadb) noexcept : mariadb_(mariadb) {}

    std::vector<Probe> probes(const TableSql& t, const DoctorOptions& options) const override {
        std::vector all{
            mysql_hidden_index(t, mariadb_),
            mysql_default_isolation(mariadb_),
            mysql_table_lock_wait(t, options),
            mysql_row_lock_wait(t, options, mariadb_),
            mysql_old_transaction(t, options),
            mysql_prepared_transaction(options),
            mysql_purge_lag(),
            mysql_bloat(t),
            mysql_connection_headroom(mariadb_),
            mysql_unsafe_durability()};
        if (t.uses(ClaimStrategy::row_lock)) all.push_back(mysql_self_deadlock(t, options));
        return all;
    }

    std::vector<Probe> setup_probes(const TableSql& t) const override {
        return {mysql_public_write_access(t)};
    }

    // The state does not show a wait for a row lock, so such a statement is always included.
    std::optional<Probe> statement_waits(
        const TableSql& t, const DoctorOptions& options, LockWaits locks) const override {
        return statement_wait_probe(
            {{"session", "p.id"},
             {"running for", "CONCAT(p.time, ' s')"},
             {"server reports", "p.state"},
             {"query", query_start("p.info")}},
            "'check for locks, triggers, a full disk and missing replicas; the manual of the server explains each thread state'",
            fmt::format(
                "information_schema.processlist p WHERE {} AND ({} OR p.state NOT LIKE 'Waiting for %lock')"
                " AND (p.db = {} AND p.info LIKE 'COMMIT%' OR {} AND (LEFT(TRIM(p.info), 6) IN ('INSERT', 'UPDATE', 'DELETE')"
                " OR p.info LIKE '%FOR UPDATE%')) ORDER BY p.time DESC",
                lasts("p.time", options.max_lock_wait), locks == LockWaits::included, schema_of(t),
                session_uses_table(t, "p")));
    }

    // InnoDB keeps its counter ahead of the rows, but MySQL may report a value that is a day old.
    std::vector<Probe> id_probes(
        const TableSql& t, const std::string&, const ControlSql*) const override {
        const auto type = lower(t.find(Role::id)->type);
        const unsigned bits = type.starts_with("tiny")     ? 8
                              : type.starts_with("small")  ? 16
                              : type.starts_with("medium") ? 24
                                                           : 32;
        if (type.starts_with("big")) return {};
        const auto limit =
            (std::uint64_t{1} << (type.find("unsigned") == type.npos ? bits - 1 : bits)) - 1;
        return {id_headroom_probe(
            literal(fmt::format(
                "while workers can wait: ALTER TABLE {} MODIFY {} bigint NOT NULL AUTO_INCREMENT",
                t.name, t.id)),
            fmt::format(
                "(SELECT GREATEST(COALESCE(auto_increment, 1), (SELECT COALESCE(MAX({}), 0) + 1 FROM {})) AS rowq_next,"
                " {} AS rowq_limit FROM information_schema.tables WHERE {}) AS rowq_counter",
                t.id, t.name, limit, is_job_table(t)))};
    }

    // Only a locking read could tell which rows are locked, so this looks at whole transactions.
    std::optional<Probe> locked_rows(
        const TableSql& t, const std::string&, std::int64_t in_flight,
        const DoctorOptions& options) const override {
        return Probe{
            .problem = problems::locked_rows,
            .message = "a transaction in the table's database holds many row locks while jobs are "
                       "due; locked jobs cannot run, and claims have to skip them",
            .facts = with_transaction({{"locked rows", "t.trx_rows_locked"}}, ""),
            .fix = kill_session,
            .from = fmt::format(
                "{} WHERE s.db <=> {} AND t.trx_rows_locked >= {} AND {}", innodb_sessions,
                schema_of(t), threshold::locked_rows + in_flight,
                lasts(seconds_since("t.trx_started"), options.max_lock_wait)),
            .grant = grant_process};
    }

    std::vector<std::string> table_lock_tests(const TableSql& t) const override {
        const std::string select = "SELECT 1 FROM " + t.name + " WHERE false";
        return {select + " FOR UPDATE", select};
    }

    // Without performance_schema, the holder is visible only while its statement is running.
    Probe table_lock(const TableSql& t) const override {
        return {
            .problem = problems::table_locked,
            .severity = Severity::error,
            .message = "a session holds or awaits a lock on the table, so no job can be claimed",
            .facts = {{"session", "s.id"}, {"state", "s.state"}, {"query", query_start("s.info")}},
            .fix = "COALESCE(CONCAT('let that statement finish, or run: KILL QUERY ', s.id),"
                   " 'end the LOCK TABLES or backup that holds the lock; see SHOW PROCESSLIST')",
            .from = "(SELECT 1) AS rowq_one LEFT JOIN information_schema.processlist s ON " +
                    session_uses_table(t, "s") +
                    " AND UPPER(SUBSTRING_INDEX(TRIM(s.info), ' ', 1)) IN ('ALTER', 'CREATE',"
                    " 'DROP', 'LOCK', 'OPTIMIZE', 'RENAME', 'TRUNCATE')"};
    }

    std::optional<ExplainScript> explain(
        const Statement& statement, std::span<const Value>) const override;
    ReadPlan read_plan(const db::Result& result) const override;

private:
    bool mariadb_;
};

// The optimizer evaluates parts of a statement that it finds to be constant. Therefore this removes
// the locking clauses, and releases any named lock afterwards. EXPLAIN accepts no INTO clause.
std::optional<ExplainScript> MysqlDoctorSql::explain(
    const Statement& statement, std::span<const Value>) const {
    if (!has_plan(statement)) return std::nullopt;
    std::string text = statement.text();
    if (const auto into = text.rfind(" INTO @rowq_"); into != std::string::npos)
        text.erase(into, text.find(" FROM ", into) - into);
    for (const std::string_view clause : {skip_locked, " FOR UPDATE"}) {
        for (auto at = text.find(clause); at != std::string::npos; at = text.find(clause, at))
            text.erase(at, clause.size());
    }
    return ExplainScript{
        {}, "EXPLAIN FORMAT=TRADITIONAL " + text, true, {"DO RELEASE_ALL_LOCKS()"}};
}

// MySQL's result has the columns `partitions` and `filtered`, which MariaDB's lacks.
ReadPlan MysqlDoctorSql::read_plan(const db::Result& result) const {
    const std::size_t type_column = mariadb_ ? 3 : 4;
    ReadPlan plan;
    std::vector<std::string> steps;
    for (std::size_t row = 0; row < result.rows(); ++row) {
        const auto cell = [&](std::size_t column) {
            return as_text(result.at(row, column)).value_or("");
        };
        const auto table = cell(2), type = cell(type_column), key = cell(type_column + 2);
        const auto rows = cell(type_column + 5), extra = cell(result.columns - 1);
        std::string step = cell(1) + (table.empty() ? "" : " " + table) + ":";
        if (!type.empty()) step += " type=" + type;
        if (!key.empty()) step += " key=" + key;
        if (!rows.empty()) step += " rows=" + rows;
        if (!extra.empty()) step += " (" + extra + ")";
        steps.push_back(step);
        if (table.starts_with('<') || parse_number<std::int64_t>(rows) < threshold::planned_rows)
            continue;
        if (type == "ALL" && plan.scan.empty()) plan.scan = step;
        if (extra.find("filesort") != std::string::npos && plan.sort.empty()) plan.sort = step;
    }
    plan.text = joined(steps, "\n");
    plan.locks_sorted_rows = !plan.sort.empty();
    return plan;
}

} // namespace

const DoctorSql& mysql_doctor_sql() {
    static const auto& queries = never_destroyed<MysqlDoctorSql>(false);
    return queries;
}

const DoctorSql& mariadb_doctor_sql() {
    static const auto& queries = never_destroyed<MysqlDoctorSql>(true);
    return queries;
}

} // namespace rowq::detail::sql
