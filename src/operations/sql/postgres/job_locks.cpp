// PostgreSQL: finds lock holders in pg_locks and in a row's xmax.
#include "operations/sql/job_locks.hpp"

#include "core/storage/sql/postgres/claim_plan.hpp"

namespace rowq::detail::sql {

namespace {

// One snapshot of the locks in this database, and of those on transaction ids.
constexpr const char* with_lock_snapshot =
    "WITH rowq_locks AS MATERIALIZED (SELECT * FROM pg_locks"
    " WHERE pid IS DISTINCT FROM pg_backend_pid() AND (locktype = 'transactionid'"
    " OR database = (SELECT oid FROM pg_database WHERE datname = current_database())))";

// Completes a query. `holders` selects a row of rowq_locks, `certain` and `rank`.
Sql describe_pg_holders(const Sql& holders) {
    return " SELECT h.pid, p.gid,"
           " CAST(extract(epoch FROM now() - COALESCE(a.xact_start, p.prepared)) AS bigint),"
           " CAST(COALESCE(a.usename, p.owner) AS text), NULLIF(a.application_name, ''), a.state,"
           " a.query, COALESCE('ROLLBACK PREPARED ' || quote_literal(p.gid),"
           " CASE WHEN a.wait_event IS DISTINCT FROM 'SyncRep'" // that would show an unreplicated commit
           " THEN 'SELECT pg_terminate_backend(' || h.pid || ')' END), CAST(h.certain AS integer),"
           " CASE WHEN h.locktype = 'relation' THEN h.mode END,"
           " CASE WHEN NOT h.granted THEN array_to_string(pg_blocking_pids(h.pid), ', ') END"
           " FROM (" +
           holders +
           " LIMIT 20) AS h LEFT JOIN pg_stat_activity a ON a.pid = h.pid"
           " LEFT JOIN pg_prepared_xacts p ON h.pid IS NULL AND EXISTS (SELECT FROM rowq_locks x"
           " WHERE x.virtualtransaction = h.virtualtransaction AND x.transactionid = p.transaction)"
           " ORDER BY h.rank, a.xact_start";
}

// A row's xmax is the transaction that locks or changes it, or a multixact that lists several. SQL
// cannot tell which, so the query tries both and requires that the holder has also locked the table.
// A multixact also records each lock's strength. Key-share locks are left out: claims ignore them.
// The CASE expressions exclude numbers for which the functions would raise an error.
//
// A released savepoint leaves its id in xmax but not in pg_locks. Its parent has an older id, so the
// older transactions that use the table are listed as uncertain.
Statement pg_row_holders(const TableSql& t) {
    return t.statement(
        Sql(with_lock_snapshot) +
        ", rowq_row AS MATERIALIZED (SELECT xmax AS locker, tableoid AS owner FROM " + t.name +
        " WHERE " + t.id + " = " + Parameter::id +
        " LIMIT 1), rowq_lockers AS MATERIALIZED (SELECT locker FROM rowq_row"
        " UNION ALL SELECT m.xid FROM rowq_row JOIN pg_class c ON c.oid = owner,"
        " pg_get_multixact_members(CASE WHEN CAST(locker AS text) <> '0'"
        " AND mxid_age(locker) BETWEEN 1 AND mxid_age(c.relminmxid) THEN locker END) AS m"
        " WHERE m.mode <> 'keysh'),"
        " rowq_open AS MATERIALIZED (SELECT locker FROM (SELECT locker, horizon + (CAST(CAST(locker"
        " AS text) AS bigint) - horizon % 4294967296 + 6442450944) % 4294967296 - 2147483648 AS xid8"
        " FROM rowq_lockers, txid_snapshot_xmax(txid_current_snapshot()) AS horizon) AS rowq_full"
        " WHERE CASE WHEN xid8 > 2 AND age(locker) BETWEEN 1 AND 2147483646"
        " THEN txid_status(xid8) = 'in progress' END)" +
        describe_pg_holders(
            "SELECT l.*, l.transactionid = locker AS certain,"
            " age(l.transactionid) - age(locker) AS rank FROM rowq_open JOIN rowq_locks l"
            " ON l.locktype = 'transactionid' AND l.mode = 'ExclusiveLock'"
            " AND age(l.transactionid) >= age(locker) WHERE l.virtualtransaction IN (SELECT"
            " virtualtransaction FROM rowq_locks JOIN rowq_row ON relation = owner"
            " WHERE granted AND mode <> 'AccessShareLock') ORDER BY rank"));
}

// The first session that waits for a row holds a lock on its position.
Statement pg_row_waiters(const TableSql& t) {
    return t.statement(
        with_lock_snapshot +
        describe_pg_holders(
            "SELECT *, true AS certain, 0 AS rank FROM rowq_locks WHERE locktype = 'tuple'"
            " AND (relation, format('(%s,%s)', page, tuple)) = (SELECT tableoid,"
            " CAST(ctid AS text) FROM " +
            t.name + " WHERE " + t.id + " = " + Parameter::id + " LIMIT 1)"));
}

// pg_locks splits a 64-bit key into classid and objid.
Statement pg_key_holders(const TableSql& t) {
    return t.statement(
        with_lock_snapshot +
        describe_pg_holders(
            "SELECT *, true AS certain, 0 AS rank FROM rowq_locks WHERE locktype = 'advisory'"
            " AND granted AND objsubid = 1 AND (CAST(classid AS bigint) << 32 |"
            " CAST(objid AS bigint)) = (SELECT " +
            postgres_key_hash(t) + " FROM " + t.name + " WHERE " + t.id + " = " + Parameter::id +
            " LIMIT 1)"));
}

} // namespace

// A session that only waits for a strong lock counts too, because later statements queue behind it.
TableLockQueries postgres_table_lock_queries(const TableSql& t) {
    const auto holders = t.statement(
        with_lock_snapshot +
        describe_pg_holders(
            "SELECT *, true AS certain, NOT granted AS rank FROM rowq_locks"
            " WHERE locktype = 'relation' AND relation = to_regclass(" +
            literal(t.name) +
            ") AND mode IN ('ShareLock', 'ShareRowExclusiveLock', 'ExclusiveLock',"
            " 'AccessExclusiveLock') ORDER BY rank"));
    const auto read = "SELECT 1 FROM " + t.name + " LIMIT 0";
    return {t.statement(read), std::nullopt, {holders}};
}

RowLockQueries postgres_row_lock_queries(const TableSql& t) {
    RowLockQueries queries{std::nullopt, {pg_row_holders(t)}, {}, {pg_row_waiters(t)}};
    queries.reveal_strengths = t.statement(
        "SELECT 1 FROM " + t.name + " WHERE " + t.id + " = " + Parameter::id +
        " FOR KEY SHARE SKIP LOCKED");
    if (t.uses(ClaimStrategy::advisory)) queries.key_holders.push_back(pg_key_holders(t));
    return queries;
}

} // namespace rowq::detail::sql
