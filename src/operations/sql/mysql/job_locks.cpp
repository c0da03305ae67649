// MySQL and MariaDB: finds lock holders. Only the performance schema names the holder of a row or
// table lock. Where it is off, the queries list the sessions that could be the holder.
#include "operations/sql/job_locks.hpp"

#include "core/storage/sql/mysql/catalog.hpp"
#include "core/storage/sql/mysql/claim_plan.hpp"

namespace rowq::detail::sql {

namespace {

// innodb_trx shows times in the server's own time zone.
constexpr const char* innodb_transaction_age =
    "TIMESTAMPDIFF(SECOND, trx_started, CONVERT_TZ(UTC_TIMESTAMP(), '+00:00', 'SYSTEM'))";

// Completes a query. `holders` selects rowq_session, rowq_age and rowq_mode. A prepared XA
// transaction has the session 0.
Statement describe_mysql_holders(const TableSql& t, const Sql& holders, bool certain) {
    return t.statement(
        "SELECT /*+ MAX_EXECUTION_TIME(500) */ NULLIF(rowq_session, 0),"
        " IF(rowq_session = 0, 'see XA RECOVER', NULL), rowq_age, p.user, p.host,"
        " CONCAT(COALESCE(NULLIF(p.state, ''), p.command), ' for ', p.time, ' s'), p.info,"
        " CONCAT('KILL ', NULLIF(rowq_session, 0)), " +
        Sql(certain ? "1" : "0") + ", rowq_mode, NULL FROM (" + holders +
        " LIMIT 20) AS rowq_holders LEFT JOIN information_schema.processlist p"
        " ON p.id = rowq_session ORDER BY rowq_age DESC");
}

std::string is_lock_on_table(const TableSql& t) {
    return "LOWER(object_schema) = " + mysql_database(t.table) +
           " AND LOWER(object_name) = " + literal(lower(t.table.relation()));
}

// The condition that lock_data is the job's id. It shows a primary key as a number, a quoted string
// or in hexadecimal.
Sql is_lock_on_job() {
    const Sql id = Parameter::id;
    return "CAST(lock_data AS binary) IN (CAST(" + id + " AS binary), CAST(QUOTE(" + id +
           ") AS binary), CAST(CONCAT('0x', HEX(" + id + ")) AS binary))";
}

// Selects the InnoDB transactions `t` that `rest` joins and filters, for describe_mysql_holders().
Sql select_transactions(const Sql& rest) {
    return "SELECT trx_mysql_thread_id AS rowq_session, " + Sql(innodb_transaction_age) +
           " AS rowq_age, NULL AS rowq_mode FROM information_schema.innodb_trx t" + rest;
}

// `status` is GRANTED or WAITING.
Statement mysql_data_locks(const TableSql& t, std::string_view status) {
    return describe_mysql_holders(
        t,
        select_transactions(
            " JOIN performance_schema.data_locks ON trx_id = engine_transaction_id WHERE " +
            is_lock_on_table(t) + " AND index_name = 'PRIMARY' AND lock_status = " +
            literal(status) + " AND lock_mode NOT LIKE '%,GAP%' AND " + is_lock_on_job()),
        true);
}

// A partition's name follows that of its table in lock_table.
Statement mariadb_row_waiters(const TableSql& t) {
    return describe_mysql_holders(
        t,
        select_transactions(
            " JOIN information_schema.innodb_locks ON lock_id = trx_requested_lock_id"
            " WHERE LOCATE(CONCAT('`', " +
            mysql_database(t.table) + ", " + literal("`.`" + lower(t.table.relation()) + "`") +
            "), LOWER(lock_table)) = 1 AND " + is_lock_on_job()),
        true);
}

// Without the performance schema, MySQL does not say which row a session waits for.
Statement mysql_likely_row_waiters(const TableSql& t) {
    return describe_mysql_holders(
        t,
        select_transactions(
            " JOIN information_schema.processlist s ON s.id = trx_mysql_thread_id"
            " WHERE NOT @@performance_schema AND " +
            mysql_waits_in_referencing_table(t)),
        false);
}

Statement mysql_locking_transactions(const TableSql& t) {
    return describe_mysql_holders(
        t,
        select_transactions(
            " LEFT JOIN information_schema.processlist ON id = trx_mysql_thread_id"
            " WHERE trx_rows_locked + trx_rows_modified > 0 AND COALESCE(LOWER(db) = " +
            mysql_database(t.table) + ", true) ORDER BY trx_started"),
        false);
}

Statement mysql_metadata_lock_holders(const TableSql& t) {
    return describe_mysql_holders(
        t,
        "SELECT processlist_id AS rowq_session, NULL AS rowq_age, lock_type AS rowq_mode"
        " FROM performance_schema.metadata_locks JOIN performance_schema.threads"
        " ON thread_id = owner_thread_id WHERE object_type = 'TABLE' AND " +
            is_lock_on_table(t) +
            " AND lock_type IN ('SHARED_READ_ONLY', 'SHARED_NO_WRITE', 'SHARED_NO_READ_WRITE',"
            " 'EXCLUSIVE')",
        true);
}

Statement mysql_ddl_sessions(const TableSql& t) {
    return describe_mysql_holders(
        t,
        "SELECT id AS rowq_session, time AS rowq_age, NULL AS rowq_mode"
        " FROM information_schema.processlist WHERE LOWER(db) = " +
            mysql_database(t.table) + " AND LOCATE(" + literal(lower(t.table.relation())) +
            ", LOWER(info)) > 0 AND UPPER(SUBSTRING_INDEX(TRIM(info), ' ', 1)) IN ('ALTER',"
            " 'CREATE', 'DROP', 'LOCK', 'OPTIMIZE', 'RENAME', 'TRUNCATE')",
        false);
}

} // namespace

TableLockQueries mysql_table_lock_queries(const TableSql& t) {
    const std::string nothing = "SELECT 1 FROM " + t.name + " LIMIT 0";
    return {
        t.statement(nothing),
        t.statement(nothing + " FOR UPDATE"),
        {mysql_metadata_lock_holders(t), mysql_ddl_sessions(t)}};
}

RowLockQueries mysql_row_lock_queries(const TableSql& t, bool has_data_locks) {
    const Sql the_row = " FROM " + t.name + " WHERE " + t.id + " = " + Parameter::id;
    RowLockQueries queries{t.statement("SELECT 1" + the_row + skip_locked), {}, {}};
    if (has_data_locks) {
        queries.row_holders.push_back(mysql_data_locks(t, "GRANTED"));
        queries.waiters = {mysql_likely_row_waiters(t), mysql_data_locks(t, "WAITING")};
    } else {
        queries.waiters = {mariadb_row_waiters(t)};
    }
    queries.row_holders.push_back(mysql_locking_transactions(t));
    if (t.uses(ClaimStrategy::advisory))
        queries.key_holders.push_back(describe_mysql_holders(
            t,
            "SELECT IS_USED_LOCK(" + mysql_lock_name(t) +
                ") AS rowq_session, NULL AS rowq_age, NULL AS rowq_mode" + the_row +
                " HAVING rowq_session IS NOT NULL",
            true));
    return queries;
}

std::string mysql_waits_in_referencing_table(const TableSql& t) {
    return "t.trx_state = 'LOCK WAIT' AND EXISTS (SELECT 1 FROM " + mysql_references(t.table) +
           " AND LOCATE(CAST(table_name AS binary), CAST(t.trx_query AS binary)) > 0"
           " AND (CAST(s.db AS binary) = CAST(constraint_schema AS binary)"
           " OR LOCATE(CAST(constraint_schema AS binary), CAST(t.trx_query AS binary)) > 0))";
}

} // namespace rowq::detail::sql
