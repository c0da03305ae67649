// PostgreSQL: the queries of Admin::doctor().
#include "operations/sql/doctor.hpp"

#include "core/foundation/base/never_destroyed.hpp"
#include "core/foundation/base/value_conversions.hpp"
#include "core/storage/sql/claims/predicates.hpp"
#include "core/storage/sql/postgres/partitions.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <sstream>

namespace rowq::detail::sql {

namespace {

// The OIDs of the table and its partitions, for use after "=". Takes no locks.
std::string any_relation(const TableSql& t) {
    return fmt::format(
        "ANY(ARRAY({}) || CAST(to_regclass({}) AS oid))", postgres_leaves(t.dialect, t.table),
        literal(t.name));
}

constexpr const char* this_database =
    "(SELECT oid FROM pg_database WHERE datname = current_database())";

std::string older_than(std::string_view time, std::chrono::milliseconds age) {
    return fmt::format("{} <= clock_timestamp() - {} * interval '1 ms'", time, age.count());
}

std::string age_of(std::string_view time) {
    return fmt::format("floor(extract(epoch FROM clock_timestamp() - {})) || ' s'", time);
}

// Cuts the text at the first string literal, which could be a payload or a password.
std::string query_of(std::string_view session) {
    return fmt::format(
        "left(regexp_replace({}.query, '(''|[$][A-Za-z_]*[$]).*', '...'), 200)", session);
}

// Appends the facts about the pg_stat_activity row `s`.
std::vector<Probe::Fact> with_session(std::vector<Probe::Fact> facts, const std::string& prefix) {
    facts.insert(
        facts.end(),
        {{prefix + "pid", "s.pid"},
         {prefix + "user", "CAST(s.usename AS text)"},
         {prefix + "application", "NULLIF(s.application_name, '')"},
         {prefix + "state", "s.state"},
         {prefix + "waits for", "NULLIF(s.wait_event_type, 'Client') || ': ' || s.wait_event"},
         {prefix + "transaction age", age_of("s.xact_start")},
         {prefix + "query", query_of("s")}});
    return facts;
}

constexpr const char* end_session =
    "COALESCE('end that transaction, or run: SELECT pg_terminate_backend(' || s.pid || ')',"
    " 'end the prepared transaction that holds the lock; see pg_prepared_xacts')";

// A concurrent rebuild that fails leaves a copy beside the valid index. Rebuilding that would keep both.
Probe pg_invalid_index(const TableSql& t) {
    return {
        .problem = problems::invalid_index,
        .message = "an index is invalid, as after a failed concurrent build, so no query uses it",
        .facts = {{"index", "CAST(CAST(indexrelid AS regclass) AS text)"}},
        .fix =
            "(SELECT CASE WHEN relname ~ '_cc(new|old)[0-9]*$' THEN 'DROP' ELSE 'REINDEX' END"
            " FROM pg_class WHERE oid = indexrelid) || ' INDEX CONCURRENTLY ' || CAST(indexrelid AS regclass)",
        .from = "pg_index WHERE NOT indisvalid AND indrelid = " + any_relation(t) +
                " AND NOT EXISTS (SELECT 1 FROM pg_stat_progress_create_index"
                " WHERE relid = indrelid)"};
}

Probe pg_shadowed_table(const TableSql& t) {
    return {
        .problem = {.check = "search_path", .code = "shadowed_table"},
        .message = "the table hides another of the same name later in the search path, whose jobs "
                   "this user neither sees nor runs",
        .facts = {{"in use", "names[1]"}, {"hidden", "array_to_string(names[2:], ', ')"}},
        .fix = "format('name the table with its schema, as in --table %s; or, if %s was created by"
               " mistake, let its jobs finish and drop it', names[2], names[1])",
        .from = fmt::format(
            "(SELECT array_agg(nspname || '.' || relname ORDER BY place) AS names"
            " FROM unnest(current_schemas(false)) WITH ORDINALITY AS path(nspname, place)"
            " JOIN pg_namespace n USING (nspname) JOIN pg_class ON relnamespace = n.oid"
            " WHERE relname = {} AND relkind IN ('r', 'p')) AS found WHERE cardinality(names) > 1",
            literal(t.table.relation()))};
}

// The roles that Supabase, Neon and PostgREST's tutorial give to requests from the internet. Anyone
// who signs up becomes `authenticated`. Row-level security closes a table unless a policy opens it.
// It does not cover TRUNCATE, but the HTTP APIs cannot send that.
// The owner's REVOKE leaves the grants of other roles in place, so the fix revokes those in their name.
Probe pg_public_write_access(const TableSql& t) {
    const auto may_write = [](std::string_view role) {
        return fmt::format(
            "(has_table_privilege({0}, c.oid, 'DELETE, TRUNCATE')"
            " OR has_any_column_privilege({0}, c.oid, 'INSERT, UPDATE'))",
            role);
    };
    constexpr const char* open_tables = R"(
        (SELECT string_agg(DISTINCT r.shown, ', ') AS roles,
                string_agg(DISTINCT format('%s.%I', CAST(relnamespace AS regnamespace), relname), ', ') AS tables,
                count(DISTINCT c.oid) AS table_count,
                string_agg(DISTINCT '; REVOKE ' || CAST(m.roleid AS regrole) || ' FROM ' || r.shown, '') AS memberships,
                string_agg(DISTINCT '; SET ROLE ' || CAST(g.grantor AS regrole) || '; REVOKE ALL ON '
                    || CAST(relnamespace AS regnamespace) || '.' || quote_ident(relname)
                    || ' FROM ' || r.shown || '; RESET ROLE', '') AS other_grants
         FROM pg_class c
         CROSS JOIN (SELECT oid, rolname, CAST(rolname AS text), rolcanlogin FROM pg_roles
                     WHERE rolname IN ('anon', 'anonymous', 'authenticated', 'web_anon')
                     UNION ALL SELECT NULL, 'public', 'PUBLIC', true) AS r(id, name, shown, can_log_in)
         LEFT JOIN pg_auth_members m ON m.member = r.id AND {group_may_write} AND NOT {all_may_write}
         LEFT JOIN LATERAL (SELECT (aclexplode(relacl)).* UNION ALL
                            SELECT (aclexplode(attacl)).* FROM pg_attribute WHERE attrelid = c.oid) AS g
                ON g.grantee = coalesce(r.id, 0) AND g.grantor <> relowner
         WHERE (c.oid = {job_table} OR relname IN ({names}) AND relnamespace =
                    (SELECT relnamespace FROM pg_class WHERE oid = to_regclass({name})))
           AND has_schema_privilege(r.name, relnamespace, 'USAGE') AND {role_may_write}
           AND (NOT relrowsecurity
                OR r.can_log_in AND has_table_privilege(r.name, c.oid, 'TRUNCATE') OR EXISTS (
                SELECT 1 FROM pg_policy, unnest(polroles) AS policy_role
                WHERE polrelid = c.oid AND polpermissive AND polcmd <> 'r'
                  AND (policy_role = 0 OR pg_has_role(r.id, policy_role, 'USAGE'))))
        ) AS open_tables WHERE table_count > 0)";
    return {
        .problem = problems::public_write_access,
        .message = "every user or an anonymous role can write rowq's tables, and so can add, "
                   "change or delete jobs",
        .facts = {{"roles", "roles"}, {"tables", "table_count"}},
        .fix = "format('REVOKE ALL ON %s FROM %s%s%s', tables, roles, memberships, other_grants)",
        .from = fmt::format(
            fmt::runtime(open_tables), fmt::arg("job_table", any_relation(t)),
            fmt::arg("name", literal(t.name)), fmt::arg("names", own_table_names(t)),
            fmt::arg("role_may_write", may_write("r.name")),
            fmt::arg("group_may_write", may_write("m.roleid")),
            fmt::arg("all_may_write", may_write("'public'")))};
}

// rowq's SET hides the default in `setting`, but not in `reset_val`.
Probe pg_default_isolation() {
    return {
        .problem = problems::default_isolation,
        .severity = Severity::info,
        .message = "the default isolation level is above READ COMMITTED; rowq's claims override "
                   "it, but other programs that change jobs can fail with serialization errors",
        .facts = {{"default_transaction_isolation", "reset_val"}},
        .fix = "format('if nothing relies on it: ALTER ROLE %I SET "
               "default_transaction_isolation = ''read committed''', current_user)",
        .from = "pg_settings WHERE name = 'default_transaction_isolation'"
                " AND reset_val IN ('repeatable read', 'serializable')"};
}

// A session that waits for a row of the table holds a lock on the table itself. A handler's transaction
// may hold none, but occupies a worker while it waits.
Probe pg_lock_wait(const TableSql& t, const DoctorOptions& options) {
    return {
        .problem = problems::lock_wait,
        .message =
            "a session of rowq, or one that uses the table, is waiting for another session's lock",
        .facts = with_session(
            {{"pid", "w.pid"},
             {"waiting for", age_of("w.query_start")},
             {"wait event", "w.wait_event"},
             {"query", query_of("w")}},
            "blocker "),
        .fix = end_session,
        .from = fmt::format(
            "(SELECT *, (pg_blocking_pids(pid))[1] AS blocker FROM pg_stat_activity"
            " WHERE wait_event_type = 'Lock' AND {} AND datname = current_database()"
            " AND (application_name = 'rowq' OR pid IN (SELECT pid FROM pg_locks"
            " WHERE database = {} AND relation = {})) OFFSET 0) AS w"
            " LEFT JOIN pg_stat_activity s ON s.pid = w.blocker"
            " WHERE w.blocker IS NOT NULL ORDER BY w.query_start",
            older_than("query_start", options.max_lock_wait), this_database, any_relation(t))};
}

Probe pg_old_transaction(const DoctorOptions& options) {
    return {
        .problem = problems::old_transaction,
        .message =
            "an old transaction keeps vacuum from removing finished jobs, which slows claims",
        .facts = with_session({}, ""),
        .fix = std::string(end_session) + " || '; if it is a long handler, use leases'",
        .from = "pg_stat_activity s WHERE datname = current_database() AND pid <> pg_backend_pid()"
                " AND backend_type = 'client backend' AND query NOT ILIKE 'vacuum%'"
                " AND (backend_xid IS NOT NULL OR backend_xmin IS NOT NULL) AND " +
                older_than("xact_start", options.max_transaction_age) + " ORDER BY xact_start"};
}

Probe pg_prepared_transaction(const DoctorOptions& options) {
    return {
        .problem = problems::prepared_transaction,
        .message = "a prepared transaction keeps its locks and holds back vacuum, even across "
                   "restarts",
        .facts = {{"gid", "gid"}, {"owner", "CAST(owner AS text)"}, {"age", age_of("prepared")}},
        .fix = "format('as its coordinator decides: COMMIT PREPARED %1$L or "
               "ROLLBACK PREPARED %1$L', gid)",
        .from = "pg_prepared_xacts WHERE database = current_database() AND " +
                older_than("prepared", options.max_transaction_age) + " ORDER BY prepared"};
}

Probe pg_replication_slot() {
    return {
        .problem = {.check = "replication", .code = "replication_slot"},
        .message = "a replication slot has fallen behind, and holds back vacuum or fills the disk",
        .facts =
            {{"slot", "CAST(slot_name AS text)"},
             {"active", "CAST(active AS text)"},
             {"transactions behind", "greatest(age(xmin), age(catalog_xmin))"},
             {"retained WAL", "pg_size_pretty(rowq_bytes)"}},
        .fix = "format('make its consumer catch up, or if that is gone: "
               "SELECT pg_drop_replication_slot(%L)', slot_name)",
        .from = fmt::format(
            "(SELECT *, CASE WHEN pg_is_in_recovery() THEN pg_last_wal_replay_lsn()"
            " ELSE pg_current_wal_lsn() END - restart_lsn AS rowq_bytes"
            " FROM pg_replication_slots) AS rowq_slots WHERE age(xmin) > {0}"
            " OR NOT active AND (age(catalog_xmin) > {0} OR rowq_bytes > {1})",
            threshold::retained_transactions, threshold::retained_wal_bytes)};
}

Probe pg_standby_feedback() {
    return {
        .problem = {.check = "replication", .code = "standby_feedback"},
        .message = "a long query on a standby holds back vacuum through hot_standby_feedback",
        .facts =
            {{"application", "application_name"},
             {"address", "CAST(client_addr AS text)"},
             {"transactions behind", "age(backend_xmin)"}},
        .fix = "'end that query, or turn hot_standby_feedback off on the standby'",
        .from = fmt::format(
            "pg_stat_activity WHERE datid IS NULL AND usesysid IS NOT NULL"
            " AND age(backend_xmin) > {}",
            threshold::retained_transactions)};
}

Probe pg_autovacuum_off(const TableSql& t) {
    return {
        .problem = {.check = "vacuum", .code = "autovacuum_off"},
        .message = "autovacuum is off, so the rows of finished jobs pile up and slow claims",
        .facts = {{"setting", "rowq_setting"}},
        .fix = "rowq_fix",
        .from = "(SELECT name || ' = off', format('ALTER SYSTEM SET %s = on; "
                "SELECT pg_reload_conf()', name) FROM pg_settings"
                " WHERE name IN ('autovacuum', 'track_counts') AND setting = 'off'"
                " UNION ALL SELECT 'autovacuum_enabled = false',"
                " format('ALTER TABLE %s RESET (autovacuum_enabled)', CAST(oid AS regclass))"
                " FROM pg_class, pg_options_to_table(reloptions) WHERE oid = " +
                any_relation(t) +
                " AND CASE option_name WHEN 'autovacuum_enabled'"
                " THEN NOT CAST(option_value AS boolean) END) AS rowq_off(rowq_setting, rowq_fix)"};
}

Probe pg_dead_tuples(const TableSql& t) {
    const std::string vacuumed = "greatest(last_vacuum, last_autovacuum)";
    return {
        .problem = {.check = "vacuum", .code = "dead_tuples"},
        .message = "most of the table's rows are dead and vacuum has not run lately, which slows "
                   "claims",
        .facts =
            {{"dead rows", "n_dead_tup"},
             {"live rows", "n_live_tup"},
             {"last vacuum", "COALESCE(" + age_of(vacuumed) + " || ' ago', 'never')"}},
        .fix = "format('VACUUM (ANALYZE) %1$s; ALTER TABLE %1$s SET "
               "(autovacuum_vacuum_scale_factor = 0, autovacuum_vacuum_threshold = 1000)',"
               " CAST(relid AS regclass))",
        .from = fmt::format(
            "pg_stat_all_tables WHERE relid = {} AND n_dead_tup > greatest(n_live_tup, {})"
            " AND COALESCE({}, true)",
            any_relation(t), threshold::dead_rows, older_than(vacuumed, threshold::vacuum_pause))};
}

// Without column statistics, assumes the largest row that TOAST leaves in the table. The 200 bytes
// cover the row header and the index entries, and the factor covers fill factors and churn.
Probe pg_bloat(const TableSql& t) {
    return {
        .problem = problems::bloat,
        .severity = Severity::info,
        .message = "the table and its indexes are far larger than their rows need; new jobs reuse "
                   "the space",
        .facts = {{"size", "pg_size_pretty(rowq_bytes)"}, {"rows", "rowq_rows"}},
        .fix = "format('to free the disk, while workers can wait: VACUUM FULL %s', rowq_table)",
        .from = fmt::format(
            "(SELECT CAST(c.oid AS regclass) AS rowq_table,"
            " pg_relation_size(c.oid) + pg_indexes_size(c.oid) AS rowq_bytes,"
            " greatest(CAST(reltuples AS bigint), pg_stat_get_live_tuples(c.oid)) AS rowq_rows,"
            " (SELECT sum(avg_width) FROM pg_stats WHERE schemaname = n.nspname"
            " AND tablename = c.relname) AS rowq_width FROM pg_class c"
            " JOIN pg_namespace n ON n.oid = relnamespace WHERE c.oid = {} OFFSET 0) AS rowq_sizes"
            " WHERE rowq_bytes > greatest({}, 10 * rowq_rows * (COALESCE(rowq_width, 2048) + 200))",
            any_relation(t), threshold::bloat_bytes),
        .reads_table = true};
}

// Regular vacuums keep the age below half of the limit at which PostgreSQL forces one.
// OFFSET 0 counts the waiters once. Otherwise the facts show a later count than the condition saw.
Probe pg_multixact_pressure(const TableSql& t) {
    return {
        .problem = {.check = "multixacts", .code = "multixact_pressure"},
        .message = "shared row locks create so many MultiXacts that locking a row gets slow",
        .facts =
            {{"MultiXact age", "rowq_age"},
             {"autovacuum_multixact_freeze_max_age", "rowq_limit"},
             {"sessions waiting for MultiXacts", "rowq_waiters"}},
        .fix = literal(
            "avoid FOR SHARE and foreign keys to busy rows, then run: VACUUM (FREEZE) " + t.name),
        .from = fmt::format(
            "(SELECT (SELECT max(mxid_age(relminmxid)) FROM pg_class WHERE relkind = 'r'"
            " AND oid = {}) AS rowq_age,"
            " CAST(current_setting('autovacuum_multixact_freeze_max_age') AS bigint) AS rowq_limit,"
            " (SELECT count(*) FROM pg_stat_activity WHERE wait_event ILIKE 'multixact%')"
            " AS rowq_waiters OFFSET 0) AS rowq_state"
            " WHERE rowq_age > rowq_limit / 2 OR rowq_waiters >= {}",
            any_relation(t), threshold::multixact_waiters)};
}

Probe pg_shared_locks(const TableSql& t) {
    return {
        .problem = {.check = "multixacts", .code = "referencing_foreign_key"},
        .severity = Severity::info,
        .message =
            "a foreign key references the table, so each write to its table takes a key-share "
            "lock on a job, which delays the job's deletion and can create a MultiXact",
        .facts =
            {{"constraint", "CAST(conname AS text)"},
             {"table", "CAST(CAST(conrelid AS regclass) AS text)"}},
        .fix = "format('if such writes are frequent: ALTER TABLE %s DROP CONSTRAINT %I',"
               " CAST(conrelid AS regclass), conname)",
        .from = "pg_constraint WHERE contype = 'f' AND conparentid = 0"
                " AND confrelid = to_regclass(" +
                literal(t.name) + ")"};
}

Probe pg_connection_headroom() {
    return connection_headroom_probe(
        "'use fewer workers or smaller pools, or run: ' || format(rowq_fix, 2 * rowq_limit)",
        fmt::format(
            "(SELECT 'max_connections', CAST(current_setting('max_connections') AS integer)"
            " - CAST(current_setting('superuser_reserved_connections') AS integer),"
            " (SELECT count(*) FROM pg_stat_activity WHERE datid IS NOT NULL"
            " AND usesysid IS NOT NULL), 'ALTER SYSTEM SET max_connections = %s -- then restart'"
            " UNION ALL SELECT 'the database''s connection limit', datconnlimit,"
            " (SELECT count(*) FROM pg_stat_activity WHERE datid = d.oid AND usesysid IS NOT NULL),"
            " 'ALTER DATABASE ' || replace(quote_ident(datname), '%', '%%')"
            " || ' CONNECTION LIMIT %s' FROM pg_database d WHERE datname = current_database()"
            " UNION ALL SELECT 'the role''s connection limit', rolconnlimit,"
            " (SELECT count(*) FROM pg_stat_activity WHERE usesysid = r.oid),"
            " 'ALTER ROLE ' || replace(quote_ident(rolname), '%', '%%') || ' CONNECTION LIMIT %s'"
            " FROM pg_roles r WHERE rolname = session_user)"
            " AS rowq_limits(rowq_name, rowq_limit, rowq_used, rowq_fix)"
            " WHERE rowq_limit > 0 AND 100 * rowq_used >= {} * CAST(rowq_limit AS bigint)",
            threshold::connection_percent));
}

Probe pg_unsafe_durability(const TableSql& t) {
    return unsafe_durability_probe(
        "(SELECT name || ' = off', CASE WHEN source IN ('configuration file', 'default')"
        " THEN format('ALTER SYSTEM SET %s = on; SELECT pg_reload_conf()', name)"
        " ELSE format('remove the %s setting of %s', source, name) END FROM pg_settings"
        " WHERE name IN ('fsync', 'full_page_writes', 'synchronous_commit')"
        " AND setting = 'off' UNION ALL SELECT 'the table is UNLOGGED',"
        " format('ALTER TABLE %s SET LOGGED', CAST(oid AS regclass)) FROM pg_class"
        " WHERE relpersistence = 'u' AND oid = " +
        any_relation(t) + ") AS rowq_unsafe(rowq_setting, rowq_fix)");
}

// Only the values that can select a partition matter, because the plan is generic.
std::string example_argument(Parameter parameter, const Value& value) {
    if (parameter != Parameter::queue && parameter != Parameter::now) return "NULL";
    if (const auto* time = std::get_if<Timestamp>(&value)) return literal(format_timestamp(*time));
    const auto text = as_text(value);
    return text ? literal(*text) : "NULL";
}

class PostgresDoctorSql final : public DoctorSql {
public:
    std::vector<Probe> probes(const TableSql& t, const DoctorOptions& options) const override {
        return {
            pg_invalid_index(t),
            pg_default_isolation(),
            pg_lock_wait(t, options),
            pg_old_transaction(options),
            pg_prepared_transaction(options),
            pg_replication_slot(),
            pg_standby_feedback(),
            pg_autovacuum_off(t),
            pg_dead_tuples(t),
            pg_bloat(t),
            pg_multixact_pressure(t),
            pg_shared_locks(t),
            pg_connection_headroom(),
            pg_unsafe_durability(t)};
    }

    std::vector<Probe> setup_probes(const TableSql& t) const override {
        std::vector all{pg_public_write_access(t)};
        if (t.table.schema().empty()) all.push_back(pg_shadowed_table(t));
        return all;
    }

    std::optional<Probe> locked_rows(
        const TableSql& t, const std::string& queue, std::int64_t in_flight,
        const DoctorOptions& options) const override;

    // A handler's own queries may take long, so a statement must be a commit or name one of rowq's tables.
    std::optional<Probe> statement_waits(
        const TableSql& t, const DoctorOptions& options, LockWaits locks) const override {
        constexpr const char* sessions = R"(pg_stat_activity s
            WHERE datname = current_database() AND state = 'active' AND pid <> pg_backend_pid() AND {is_old}
              AND (application_name = 'rowq' AND (backend_xid IS NOT NULL OR wait_event_type = 'Lock')
                   OR pid IN (SELECT pid FROM pg_locks WHERE relation = {table} AND mode = 'RowExclusiveLock'))
              AND CASE WHEN wait_event_type = 'Lock' THEN {with_locks}
                       ELSE query ~* '^commit|rowq_' OR strpos(query, {name}) > 0 END
            ORDER BY query_start)";
        return statement_wait_probe(
            {{"session", "pid"},
             {"application", "NULLIF(application_name, '')"},
             {"running for", age_of("query_start")},
             {"server reports",
              "COALESCE(wait_event_type || ': ' || wait_event, 'no wait, so it is computing')"},
             {"blocked by", "NULLIF(array_to_string(pg_blocking_pids(pid), ', '), '')"},
             {"query", query_of("s")}},
            "CASE WHEN wait_event = 'SyncRep' THEN 'bring back the synchronous standby, or change synchronous_standby_names'"
            " WHEN wait_event_type = 'Lock' THEN 'end the transaction that blocks it'"
            " WHEN wait_event_type = 'IO' THEN 'check the disk of the server'"
            " ELSE 'check the triggers of the table and the load of the server; its manual explains each wait event' END",
            fmt::format(
                fmt::runtime(sessions),
                fmt::arg("is_old", older_than("query_start", options.max_lock_wait)),
                fmt::arg("table", any_relation(t)),
                fmt::arg("with_locks", locks == LockWaits::included),
                fmt::arg("name", literal(t.table.relation()))));
    }

    // An identity column needs no privilege on its sequence.
    std::optional<std::string> id_sequence(const TableSql& t) const override {
        return fmt::format(
            "SELECT name, CAST(attidentity <> '' OR has_sequence_privilege(name, 'USAGE, UPDATE') AS integer)"
            " FROM pg_attribute, pg_get_serial_sequence({0}, {1}) AS name WHERE attrelid = to_regclass({0}) AND attname = {1}",
            literal(t.name), literal(t.table.column(Role::id)));
    }

    // A finished job leaves the table, but its result and its runs still have its id. `limit` bounds the
    // number of those that are read.
    static std::string largest_used_id(
        const TableSql& t, const ControlSql* control, std::string_view limit) {
        auto in_table = fmt::format("(SELECT max({}) FROM {})", t.id, t.name);
        if (control == nullptr) return in_table;
        const auto largest = [&](std::string_view table, const char* column, const char* prefix,
                                 const char* time) {
            return fmt::format(
                "(SELECT max(CAST(substring({0} FROM '^{1}([0-9]{{1,18}})$') AS bigint)) FROM"
                " (SELECT {0} FROM {2} WHERE table_name = {3} ORDER BY {4} DESC LIMIT {5}) AS used)",
                column, prefix, control->qualified(table), control->job_table_key(), time, limit);
        };
        return fmt::format(
            "greatest({}, {}, {})", in_table, largest(promises_table, "owner", "job:", "check_us"),
            largest(history_table, "job_id", "", "ended_us"));
    }

    // A sequence is read as it is now, and the rows as they were before, so a concurrent push does no harm.
    std::vector<Probe> id_probes(
        const TableSql& t, const std::string& sequence, const ControlSql* control) const override {
        if (sequence.empty()) return {};
        const auto& type = t.find(Role::id)->type;
        const std::int64_t type_limit = type == "smallint"  ? INT16_MAX
                                        : type == "integer" ? INT32_MAX
                                                            : INT64_MAX;
        const auto state = fmt::format(
            "(SELECT CAST(last_value AS numeric) + CASE WHEN is_called THEN seqincrement ELSE 0 END AS rowq_next,"
            " least(seqmax, {}) AS rowq_limit FROM {}, pg_sequence WHERE seqrelid = to_regclass({})"
            " AND seqincrement > 0 AND NOT seqcycle) AS rowq_sequence",
            type_limit, sequence, literal(sequence));
        const auto largest = largest_used_id(t, control, "1000");
        return {
            id_headroom_probe(
                literal(fmt::format(
                    "while workers can wait: ALTER TABLE {} ALTER {} TYPE bigint; ALTER SEQUENCE {} AS bigint NO MAXVALUE",
                    t.name, t.id, sequence)),
                state),
            {.problem = {.check = "ids", .code = "sequence_behind"},
             .severity = Severity::error,
             .message =
                 "the id sequence is behind the used ids, as after an import, so pushes fail, or new jobs get the ids of finished ones",
             .facts = {{"next id", "CAST(rowq_next AS text)"}, {"largest id", largest}},
             .fix = literal(fmt::format(
                 "SELECT setval({}, {})", literal(sequence), largest_used_id(t, control, "ALL"))),
             .from = state + " WHERE rowq_next <= " + largest,
             .reads_table = true}};
    }

    // Planning takes the statement's table lock. A standby accepts EXPLAIN for any statement.
    std::vector<std::string> table_lock_tests(const TableSql& t) const override {
        const std::string no_rows = " FROM " + t.name + " WHERE false";
        return {"EXPLAIN DELETE" + no_rows, "SELECT 1" + no_rows};
    }

    // A strong lock that is not granted yet also blocks everyone who asks after it.
    Probe table_lock(const TableSql& t) const override {
        return {
            .problem = problems::table_locked,
            .severity = Severity::error,
            .message = "a session holds or awaits a lock on the table, so no job can be claimed",
            .facts = with_session({{"mode", "l.mode"}, {"granted", "CAST(l.granted AS text)"}}, ""),
            .fix = end_session,
            .from = fmt::format(
                "pg_locks l LEFT JOIN pg_stat_activity s USING (pid) WHERE l.database = {}"
                " AND l.relation = {} AND l.locktype = 'relation' AND l.mode IN ('ShareLock',"
                " 'ShareRowExclusiveLock', 'ExclusiveLock', 'AccessExclusiveLock')"
                " ORDER BY l.granted DESC",
                this_database, any_relation(t))};
    }

    std::optional<std::string> hidden_sessions() const override {
        return "SELECT format('GRANT pg_read_all_stats TO %I', current_user)"
               " WHERE NOT pg_has_role('pg_read_all_stats', 'USAGE')";
    }

    std::string online(std::string index_ddl, const Catalog& catalog) const override {
        constexpr std::string_view start = "CREATE INDEX ";
        if (catalog.kind != TableKind::partitioned && index_ddl.starts_with(start))
            index_ddl.insert(start.size(), "CONCURRENTLY ");
        return index_ddl;
    }

    std::optional<ExplainScript> explain(
        const Statement& statement, std::span<const Value> values) const override;
    ReadPlan read_plan(const db::Result& result) const override;
};

// A locked row has the locker's transaction id in xmax. Locks that are shared or taken after a
// savepoint have other ids there, and are missed.
std::optional<Probe> PostgresDoctorSql::locked_rows(
    const TableSql& t, const std::string& queue, std::int64_t in_flight,
    const DoctorOptions& options) const {
    // In order by key, the key has the role of the queue, and the index sorts a queue's jobs by it.
    const auto* column = t.table.queue_column();
    const auto scan =
        t.table.ordered_by_key()
            ? OrderedScan{column != nullptr ? t.dialect.quote(*column) + " = " + literal(queue) : "", " ORDER BY " + t.column(Role::queue)}
            : ordered_scan(t, t.has(Role::queue) ? literal(queue) : "");
    const Sql head = "SELECT xmax FROM " + t.name + where({scan.filter, is_pending(t)}) +
                     scan.order_by + " LIMIT " + std::to_string(threshold::head_rows);
    return Probe{
        .problem = problems::locked_rows,
        .message = "many jobs at the head of a queue are locked, so they cannot run and claims "
                   "have to skip them",
        .facts = with_session(
            {{"queue", "NULLIF(" + literal(queue) + ", '')"},
             {"locked rows", "rowq_total"},
             {"locked by this session", "rowq_rows"}},
            ""),
        .fix = end_session,
        .from = fmt::format(
            "(SELECT pid, count(*) AS rowq_rows, CAST(sum(count(*)) OVER () AS bigint) AS rowq_total"
            " FROM ({}) AS rowq_head(rowq_xid) JOIN (SELECT pid, backend_xid FROM pg_stat_activity"
            " WHERE backend_xid IS NOT NULL AND {} OFFSET 0) AS rowq_old ON backend_xid = rowq_xid"
            " GROUP BY pid ORDER BY 2 DESC LIMIT 1) AS rowq_top JOIN pg_stat_activity s USING (pid)"
            " WHERE rowq_total >= {}",
            head.build(t.dialect).text(), older_than("xact_start", options.max_lock_wait),
            threshold::locked_rows + in_flight),
        .reads_table = true};
}

// Before PostgreSQL 16, only EXPLAIN EXECUTE shows a generic plan. A prepared statement survives a
// rollback, so the block removes it after an error too. The result leaves it through a setting.
std::optional<ExplainScript> PostgresDoctorSql::explain(
    const Statement& statement, std::span<const Value> values) const {
    if (!has_plan(statement)) return std::nullopt;
    std::vector<std::string> arguments;
    for (std::size_t i = 0; i < values.size(); ++i)
        arguments.push_back(example_argument(statement.parameters[i], values[i]));
    std::string execute = "EXPLAIN (COSTS OFF) EXECUTE rowq_explained";
    if (!arguments.empty()) execute += "(" + joined(arguments, ", ") + ")";
    const auto block = fmt::format(
        "DECLARE line text; plan text; BEGIN EXECUTE {}; BEGIN FOR line IN EXECUTE {} LOOP"
        " plan := concat_ws(chr(10), plan, line); END LOOP;"
        " EXCEPTION WHEN query_canceled OR OTHERS THEN DEALLOCATE rowq_explained; RAISE; END;"
        " DEALLOCATE rowq_explained; PERFORM set_config('rowq.plan', plan, true); END",
        literal("PREPARE rowq_explained AS " + statement.text()), literal(execute));
    return ExplainScript{{"DO " + literal(block)}, "SELECT current_setting('rowq.plan')"};
}

// Indentation shows the tree. A sort matters only if it gets its rows from a table, with no Limit
// in between. The subplans that are listed under a node are not its input.
ReadPlan PostgresDoctorSql::read_plan(const db::Result& result) const {
    struct Ancestor {
        std::size_t depth;
        std::string sort; // the sort that consumes all rows of this node's input, if any
    };
    ReadPlan plan{as_text(result.at(0, 0)).value_or("")};
    std::vector<Ancestor> path;
    std::istringstream lines(plan.text);
    for (std::string line; std::getline(lines, line);) {
        const auto depth = line.find_first_not_of(' ');
        const auto step = line.substr(std::min(line.find_first_not_of(" ->"), line.size()));
        const bool is_node = depth == 0 || line.find("->") == depth;
        while (!path.empty() && path.back().depth >= depth) path.pop_back();
        auto sort = path.empty() || !is_node || step == "Limit" ? "" : path.back().sort;
        if (step == "Sort" || step == "Incremental Sort") sort = step;
        const bool scans = is_node && step.find("Seq Scan on ") != std::string::npos;
        const bool reads_table =
            scans || (is_node && (step.starts_with("Index ") || step.starts_with("Bitmap Heap ")));
        if (scans && plan.scan.empty()) plan.scan = step;
        if (reads_table && !sort.empty() && plan.sort.empty()) plan.sort = sort + " after " + step;
        path.push_back({depth, std::move(sort)});
    }
    return plan;
}

} // namespace

const DoctorSql& postgres_doctor_sql() {
    static const auto& queries = never_destroyed<PostgresDoctorSql>();
    return queries;
}

} // namespace rowq::detail::sql
