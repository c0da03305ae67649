#include "operations/admin/explain/explain.hpp"

#include "core/engine/claim/file_lock/file_lock_claims.hpp"
#include "core/engine/preflight/topology.hpp"
#include "core/foundation/base/value_conversions.hpp"
#include "core/foundation/runtime/deadline.hpp"
#include "core/storage/db/ofd_file_locks.hpp"
#include "core/storage/db/sqlite/lock_holder.hpp"
#include "core/storage/query/bind.hpp"
#include "features/unique/sql/unique_keys.hpp"
#include "operations/admin/explain/facts.hpp"
#include "operations/admin/explain/reasons.hpp"
#include "operations/admin/history.hpp"
#include "operations/admin/job_list.hpp"
#include "operations/admin/pauses.hpp"
#include "operations/admin/workflows.hpp"
#include "operations/sql/doctor.hpp"
#include "operations/sql/explain.hpp"
#include "operations/sql/job_locks.hpp"

#include <rowq/error.hpp>
#include <rowq/internal/text.hpp>

#include <algorithm>
#include <array>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace rowq::detail::admin {

namespace {

// Like query::fetch(), but gives up if a migration locks the table in the middle of the call.
[[nodiscard]] inline db::Result fetch_unless_locked(
    db::Database& database, const sql::Statement& statement, const query::Inputs& inputs) {
    return std::move(
        read_unless_locked(database, std::array{query::bind(statement, inputs)}).front());
}

// Collects what Admin::explain() could not check.
class ExplainNotes {
public:
    // Ignores a note that has been added before.
    void add(std::string note) {
        if (std::ranges::find(notes_, note) == notes_.end()) notes_.push_back(std::move(note));
    }

    // Runs an optional check, and turns its failure into a note. `goal` completes "Could not ...".
    template <class Check>
    void attempt(std::string_view goal, const Check& check) {
        try {
            check();
        } catch (const Error& error) {
            if (error.code() == ErrorCode::closed) throw;
            std::string reason = error.what(); // may quote stored text; backticks mark commands
            std::ranges::replace(reason, '`', '\'');
            add(std::string("Could not ").append(goal).append(": ").append(reason));
        }
    }

    [[nodiscard]] std::vector<std::string> take() { return std::move(notes_); }

private:
    std::vector<std::string> notes_;
};

constexpr std::chrono::milliseconds table_lock_timeout{250}; // MySQL rounds it up to 1 s
constexpr std::chrono::milliseconds min_lock_duration{100};

constexpr const char* data_node_locks_note =
    "Could not see the locks on the data nodes: query citus_locks and citus_lock_waits.";

// Returns the lock that `inspect` finds, unless it is missing in any of the later samples.
template <class Inspect>
std::optional<HeldLock> lasting_lock(const Inspect& inspect, int samples = 1) {
    std::optional<HeldLock> lock = inspect();
    for (int i = 0; lock && i < samples; ++i) {
        runtime::pause(min_lock_duration / samples);
        lock = inspect();
    }
    return lock;
}

// Cuts a statement at its first string literal, which could be a payload or a password.
std::string before_first_literal(const std::string& statement, db::Kind kind) {
    const auto at = statement.find_first_of(kind == db::Kind::postgres ? "'" : "'\"");
    return at == std::string::npos ? statement : statement.substr(0, at) + "...";
}

LockHolder read_lock_holder(const db::Result& result, std::size_t row, db::Kind kind) {
    using enum sql::HolderColumn;
    constexpr std::size_t max_text_bytes = 500;
    const auto at = [&](sql::HolderColumn column) -> const Value& {
        return result.at(row, static_cast<std::size_t>(column));
    };
    const auto text = [&](sql::HolderColumn column) {
        return shortened(as_text(at(column)).value_or(""), max_text_bytes);
    };
    LockHolder holder{
        .session = text(session),
        .prepared = text(prepared),
        .user = text(user),
        .client = text(client),
        .state = text(state),
        .query = before_first_literal(text(query), kind),
        .terminate = text(terminate),
        .certain = as_integer(at(certain)) == 1,
        .mode = text(mode),
        .blocked_by = text(blocked_by)};
    if (const auto seconds = as_integer(at(age)))
        holder.age = std::chrono::seconds(std::max<std::int64_t>(*seconds, 0));
    return holder;
}

std::optional<HeldLock> sqlite_write_lock([[maybe_unused]] const std::string& path) {
#if ROWQ_WITH_SQLITE
    if (auto process = db::sqlite_lock_holder(path); !process.empty())
        return HeldLock{{{.session = std::move(process)}}};
#endif
    return std::nullopt;
}

// Finds the locks that keep a job from being claimed, and their holders.
// Reports only locks that outlast a short pause, because claims and settlements take brief ones all
// the time. What it cannot check becomes a note. The constructor's arguments must outlive it.
class LockInspector {
public:
    LockInspector(db::Database& database, const TableSpec& table, ExplainNotes& notes)
        : database_(database),
          table_(table),
          notes_(notes),
          table_queries_(sql::table_lock_queries(database.kind(), table)) {}

    // Whether a table lock makes reads wait. Throws if the table cannot be read for another reason
    // than its absence.
    [[nodiscard]] bool readers_are_blocked() try {
        return table_queries_ && waits_for_lock(table_queries_->read_probe);
    } catch (const Error& error) {
        if (error.code() == ErrorCode::schema) return false; // Source::open() says it more clearly
        throw error.at(table_.name(), "");
    }

    [[nodiscard]] HeldLock table_lock_holders() {
        auto lock = find_holders(table_queries_.value().holders);
        if (lock.holders.empty() && is_distributed_) notes_.add(data_node_locks_note);
        return lock;
    }

    // Fills in the locks on the whole table or database.
    void inspect_table(JobFacts& facts) {
        notes_.attempt("check for a table lock", [&] {
            if (!table_queries_) {
                // A busy writer holds the lock most of the time, so two samples are not enough.
                constexpr int samples = 20;
                const auto path = sqlite_path();
                facts.database_lock =
                    lasting_lock([&] { return sqlite_write_lock(path); }, samples);
            } else if (!table_queries_->write_probe) {
                facts.table_lock =
                    lasting_lock([&] { return find_lock(table_queries_->holders, {}); });
            } else if (waits_for_lock(*table_queries_->write_probe)) {
                facts.table_lock = table_lock_holders();
            }
        });
    }

    // Fills in the locks on the job's row and key.
    void inspect_job(const Target& target, JobFacts& facts) {
        if (is_distributed_) return notes_.add(data_node_locks_note);
        const auto queries = sql::row_lock_queries(database_.kind(), target.table_sql());
        if (!queries)
            return notes_.attempt("check the file locks", [&] { inspect_file_locks(facts); });
        facts.key_lock = find_lock(queries->key_holders, facts.id);
        if (queries->probe && facts.table_lock) return; // the probe would wait for that lock
        notes_.attempt("check for a row lock", [&] {
            facts.row_lock = lasting_lock([&] { return find_row_lock(*queries, facts.id); });
        });
    }

    // Fills in the sessions that wait for the job's row.
    void inspect_waiters(const Target& target, JobFacts& facts) {
        if (const auto queries = sql::row_lock_queries(database_.kind(), target.table_sql()))
            facts.row_waiters = lasting_lock([&] { return find_lock(queries->waiters, facts.id); });
    }

    // Fills in the statements that take long, unless a lock that is already known explains them.
    void inspect_statements(const Target& target, JobFacts& facts) {
        const auto probe =
            sql::doctor_sql(database_.kind())
                .statement_waits(target.table_sql(), facts.patience, sql::LockWaits::included);
        if (!probe || facts.table_lock || facts.row_waiters) return;
        notes_.attempt("check for waiting statements", [&] {
            facts.waiting_statements =
                probe->findings(fetch_unless_locked(database_, sql::Statement(probe->text()), {}));
        });
    }

private:
    [[nodiscard]] bool waits_for_lock(const sql::Statement& probe) try {
        database_.read(std::array{query::bind(probe, {})}, {.lock = table_lock_timeout});
        return false;
    } catch (const Error& error) {
        if (error.cause() == ErrorCause::lock_not_available) return true;
        throw;
    }

    [[nodiscard]] HeldLock find_holders(const sql::HolderQueries& queries, const Id& id = {}) {
        HeldLock lock;
        for (const auto& statement : queries) {
            notes_.attempt("look up lock holders", [&] {
                const auto found = database_.read(
                    std::array{query::bind(statement, {.id = id})}, {.lock = table_lock_timeout});
                for (std::size_t row = 0; row < found.front().rows(); ++row)
                    lock.holders.push_back(read_lock_holder(found.front(), row, database_.kind()));
            });
            if (!lock.holders.empty()) break;
        }
        if (!lock.holders.empty() && lock.holders.front().certain)
            std::erase_if(lock.holders, [](const LockHolder& holder) { return !holder.certain; });
        for (auto& holder : lock.holders) {
            if (holder.query != "<insufficient privilege>") continue;
            holder.query.clear();
            notes_.add("Could not see what other users' sessions do: grant pg_read_all_stats.");
        }
        return lock;
    }

    [[nodiscard]] std::optional<HeldLock> find_lock(
        const sql::HolderQueries& queries, const Id& id) {
        auto lock = find_holders(queries, id);
        if (lock.holders.empty()) return std::nullopt;
        return lock;
    }

    [[nodiscard]] std::optional<HeldLock> find_row_lock(
        const sql::RowLockQueries& queries, const Id& id) {
        if (!queries.probe) return find_conflicting_lock(queries, id);
        const auto free = database_.read(
            std::array{query::bind(*queries.probe, {.id = id})}, {.lock = table_lock_timeout});
        if (free.front().rows() > 0) return std::nullopt;
        return find_holders(queries.row_holders, id);
    }

    // Leaves out the locks of foreign keys, which do not hold up a claim.
    [[nodiscard]] std::optional<HeldLock> find_conflicting_lock(
        const sql::RowLockQueries& queries, const Id& id) {
        auto lock = find_lock(queries.row_holders, id);
        if (!lock || !queries.reveal_strengths) return lock;
        notes_.attempt("tell whether the row's lock is only that of a foreign key", [&] {
            database_.read(
                std::array{query::bind(*queries.reveal_strengths, {.id = id})},
                {.lock = table_lock_timeout});
            lock = find_lock(queries.row_holders, id);
        });
        return lock;
    }

    void inspect_file_locks(JobFacts& facts) {
        if (table_.strategy() == ClaimStrategy::lease) return;
        const auto& key = facts.columns.lock_key;
        const auto number = key ? claim::key_lock_number(*key)
                                : claim::row_lock_number(sql::lower(table_.relation()), facts.id);
        if (!db::file_lock_is_held(sqlite_path(), number)) return;
        (key ? facts.key_lock : facts.claim_lock).emplace();
    }

    [[nodiscard]] std::string sqlite_path() {
        return as_text(query::fetch(database_, sql::select_sqlite_path(), {}).at(0, 0))
            .value_or("");
    }

    db::Database& database_;
    const TableSpec& table_;
    ExplainNotes& notes_;
    const bool is_distributed_ = preflight::is_in_distributed_schema(database_, table_);
    std::optional<sql::TableLockQueries> table_queries_; // empty on SQLite
};

constexpr std::int64_t max_jobs_ahead = 10'000;
constexpr int max_position_scans = 4; // each reads up to max_jobs_ahead rows
constexpr std::int64_t max_rows_to_sort = 100'000;

bool has_fair_worker(const LiveState& live, std::string_view queue) {
    return std::ranges::any_of(live.workers, [&](const auto& worker) {
        return std::ranges::any_of(
            worker.subscriptions, [&](const auto& one) { return one.fair && one.serves(queue); });
    });
}

TableSpec with_order_of_workers(TableSpec table, const JobFacts& facts, std::string_view queue) {
    if (orders_by_key(table.ordering()) && table.keyed())
        table.order_by_key(fifo_order_of(table.ordering()));
    if (table.fifo()) return table;
    const auto& live = facts.live;
    if (table.keyed() && has_fair_worker(live, queue)) {
        const bool is_null = std::holds_alternative<Null>(facts.columns.partition_key);
        return table.with_key_access(is_null ? KeyAccess::null_key : KeyAccess::one_key);
    }
    for (const auto& worker : live.workers) {
        for (const auto& subscription : worker.subscriptions) {
            const Ordering order = subscription.order;
            if (!has_groups(order) || !subscription.serves(queue)) continue;
            if (orders_by_key(order) && table.keyed())
                table.order_by_key(fifo_order_of(order));
            else if (orders_by_queue(order) && table.has(Role::queue))
                table.set_ordering(order);
            return table;
        }
    }
    return table;
}

// Finds the jobs that come before a job: in claim order, in its FIFO group or with the same key.
// Reads a bounded number of rows, however long the queue is. The constructor's arguments must
// outlive it, and `facts` must have a job.
class QueuePosition {
public:
    QueuePosition(const Target& target, const JobFacts& facts)
        : target_(target),
          facts_(facts),
          job_(facts.job.value()),
          table_(with_order_of_workers(target.table, facts, job_.queue)) {}

    // False if the table is large and has no claim index, so that scan() would sort it.
    [[nodiscard]] bool can_scan() const {
        const auto t = table_sql();
        const auto [index, skips_finished] = t.claim_index();
        if (index != nullptr && (skips_finished || table_.finish_markers().empty())) return true;
        const auto rows = fetch_unless_locked(
            target_.database, sql::count_rows_up_to_limit(t), {.limit = max_rows_to_sort});
        return as_integer(rows.at(0, 0)) < max_rows_to_sort;
    }

    struct Scan {
        Count ahead; // the due jobs before this one; in a FIFO group, all unfinished ones
        // The jobs for which a FIFO group may be waiting: the one in flight, one with a dead status,
        // and the first in line. Heartbeats lag, so the one in flight may have finished.
        std::vector<Id> heads;
        std::vector<Id> more_urgent = {}; // the due or running jobs of other priorities before it
        bool priority_is_served = false;  // a job of its own priority is running
    };
    // Reads due and delayed rows alike, because a query for due rows alone might have to pass millions
    // of delayed ones. Once a priority has only delayed rows left, the scan jumps to the next.
    [[nodiscard]] Scan scan() const {
        const auto t = table_sql();
        const bool jumps = t.scans_by_priority() && !t.nullable(Role::due_at);
        Scan found{{0, Count::Accuracy::at_least}, {}};
        query::Position cursor;
        auto values = inputs();
        values.limit = max_jobs_ahead;
        values.cursor = &cursor;
        for (int round = 0; round < max_position_scans; ++round) {
            const auto statement = sql::select_front_of_queue(t, round > 0);
            const auto rows = fetch_unless_locked(target_.database, statement, values);
            bool due = true;
            for (std::size_t row = 0; row < rows.rows(); ++row) {
                const auto id = query::decode_id(statement, rows.at(row, 0));
                if (id == facts_.id) {
                    found.ahead.accuracy = Count::Accuracy::exact;
                    break;
                }
                due = as_integer(rows.at(row, 1)) == 1;
                cursor.priority = rows.at(row, 2);
                const bool runs = id && facts_.live.running.contains(*id);
                if (as_integer(cursor.priority) == facts_.columns.priority)
                    found.priority_is_served |= runs;
                else if (id && (due || runs))
                    found.more_urgent.push_back(*id);
                if (!id || !(due || table_.strict_order())) continue;
                if (table_.fifo() && found.heads.empty()) found.heads.push_back(*id);
                if (table_.fifo() || !runs) ++found.ahead.value;
            }
            if (found.ahead.accuracy == Count::Accuracy::exact || due || !jumps) break;
        }
        if (!table_.fifo()) return found;
        const auto dead = sql::select_blocking_dead_status(t);
        for (const auto& id : {dead ? select_id(*dead) : std::nullopt, job_in_flight()}) {
            if (!id || *id == facts_.id) continue;
            const bool counted = table_.strict_order() || std::ranges::count(found.heads, *id) > 0;
            if (!counted) ++found.ahead.value;
            found.heads.insert(found.heads.begin(), *id);
        }
        return found;
    }

    // The job's FIFO group and its order, as the table or else its workers declare them.
    [[nodiscard]] std::string group() const {
        return table_.ordered_by_key() ? as_text(facts_.columns.partition_key).value_or("")
                                       : job_.queue;
    }

    [[nodiscard]] Ordering order() const noexcept { return table_.ordering(); }

    // Whether the workers are fair, so that scan() counts only jobs with the same partition key.
    [[nodiscard]] bool within_key() const noexcept { return table_.reads_by_key(); }

    // Other running jobs, according to the heartbeats.
    struct Peers {
        std::optional<Id> with_lock_key;
        std::optional<Id> with_partition_key;
    };
    [[nodiscard]] Peers running_peers() const {
        const auto partition_key = as_text(facts_.columns.partition_key);
        if (!partition_key && !facts_.columns.lock_key) return {};
        std::vector<Id> ids;
        for (const auto& entry : facts_.live.running) {
            auto id = canonical_id(target_, entry.first);
            if (id && *id != facts_.id) ids.push_back(std::move(*id));
        }
        if (ids.empty()) return {};
        const auto statement = sql::select_keys(target_.table_sql(), ids);
        const auto rows = fetch_unless_locked(target_.database, statement, {});
        Peers peers;
        for (std::size_t row = 0; row < rows.rows(); ++row) {
            const auto id = query::decode_id(statement, rows.at(row, 0));
            const auto running = id ? facts_.live.running.find(*id) : facts_.live.running.end();
            if (running == facts_.live.running.end()) continue;
            if (facts_.columns.lock_key && as_text(rows.at(row, 1)) == facts_.columns.lock_key)
                peers.with_lock_key = id;
            if (partition_key && as_text(rows.at(row, 2)) == partition_key &&
                running->second.job.queue == job_.queue)
                peers.with_partition_key = id;
        }
        return peers;
    }

private:
    [[nodiscard]] sql::TableSql table_sql() const {
        return {target_.dialect, table_, target_.catalog};
    }

    [[nodiscard]] query::Inputs inputs() const {
        return {
            .queue = table_.ordered_by_key() ? facts_.columns.partition_key : Value(job_.queue),
            .subscription_queue = job_.queue,
            .now = target_.now,
            .id = facts_.id,
            .key = facts_.columns.partition_key};
    }

    [[nodiscard]] std::optional<Id> select_id(const sql::Statement& statement) const {
        const auto rows = fetch_unless_locked(target_.database, statement, inputs());
        return rows.rows() == 0 ? std::nullopt : query::decode_id(statement, rows.at(0, 0));
    }

    // The FIFO group waits for its job in flight even if a newer job sorts before that one.
    [[nodiscard]] std::optional<Id> job_in_flight() const {
        if (table_.strategy() == ClaimStrategy::lease)
            return select_id(sql::select_leased_in_group(table_sql()));
        if (table_.ordered_by_key()) return facts_.running_with_partition_key;
        for (const auto& [id, running] : facts_.live.running) {
            if (id != facts_.id && running.job.queue == job_.queue) return id;
        }
        return std::nullopt;
    }

    const Target& target_;
    const JobFacts& facts_;
    const JobInfo& job_;
    TableSpec table_; // with the workers' FIFO order, or limited to the job's key
};

enum class PastRuns : std::uint8_t { read, ignored };

// Runs only the checks that matter for the job's state.
class FactGatherer {
public:
    FactGatherer(const Source& source, PastRuns past_runs, JobFacts& facts, ExplainNotes& notes)
        : source_(source),
          past_runs_(past_runs),
          database_(source.database()),
          facts_(facts),
          notes_(notes),
          locks_(*database_, source.described(), notes) {}

    void gather();

private:
    [[nodiscard]] bool report_unreadable_table();
    void inspect_readable_table();
    void describe_table(const Target& target);
    void read_row(const JobTables& tables);
    void read_workflow(const JobTables& tables);
    void read_past_runs(const Target& target);
    void read_runs_of_queue(const Target& target);
    void look_for_overtaking(const JobTables& tables, const QueuePosition::Scan& scan);
    void look_for_invalid_id(const Target& target);
    void find_earlier_jobs(const JobTables& tables);

    const Source& source_;
    const PastRuns past_runs_;
    const std::shared_ptr<db::Database> database_;
    JobFacts& facts_;
    ExplainNotes& notes_;
    LockInspector locks_;
};

void FactGatherer::gather() {
    // This comes first, because even PostgreSQL's catalog functions wait for an exclusive lock.
    if (report_unreadable_table()) return;
    const JobFacts before = facts_;
    try {
        inspect_readable_table();
    } catch (const Error& error) {
        // A migration may have requested its lock in the meantime.
        facts_ = before;
        if (error.cause() != ErrorCause::lock_not_available || !report_unreadable_table()) throw;
    }
}

// Returns false, and reports nothing, if the table can be read.
bool FactGatherer::report_unreadable_table() {
    if (!locks_.readers_are_blocked()) return false;
    facts_.unreadable = true;
    facts_.table_lock = locks_.table_lock_holders();
    notes_.add("Could not read the job, because the table's lock also blocks readers.");
    return true;
}

void FactGatherer::inspect_readable_table() {
    const JobTables tables(source_.open());
    const Target& target = tables.target();
    describe_table(target);
    facts_.live = tables.live();
    if (auto id = canonical_id(target, facts_.id)) {
        facts_.id = std::move(*id);
        read_row(tables);
        notes_.attempt("read the job's result and waits", [&] { read_workflow(tables); });
        if (past_runs_ == PastRuns::read)
            notes_.attempt("read the history", [&] { read_past_runs(target); });
    }
    if (!facts_.job) facts_.row_security = own_row_security(target);
    if (!facts_.job) return look_for_invalid_id(target);

    const auto state = sql::base_state(facts_.job->state);
    if (state == JobState::done || state == JobState::dead) return;
    if (!facts_.live.available)
        notes_.add(
            "Could not check for pauses and workers, because the control tables are missing or "
            "unreadable: run `rowq migrate`, or grant access to them.");
    notes_.attempt(
        "check for read-only mode", [&] { facts_.read_only = read_only_reason(tables); });
    locks_.inspect_table(facts_);
    if (state == JobState::due) locks_.inspect_job(target, facts_);
    if (facts_.strategy == ClaimStrategy::row_lock &&
        (state == JobState::running || facts_.row_lock))
        locks_.inspect_waiters(target, facts_);
    locks_.inspect_statements(target, facts_);
    if (state == JobState::due && facts_.live.available)
        notes_.attempt("check the limits", [&] {
            facts_.limits =
                LimitReader(target.database, target.table)
                    .reached(facts_.job.value().queue, as_text(facts_.columns.partition_key));
        });
    if (const auto key = as_text(facts_.columns.partition_key);
        key && control::is_shared_key(*key) && facts_.live.available)
        notes_.attempt("check the pauses of its key", [&] {
            facts_.key_pauses =
                pauses_of_key(require_shared_state(target.database, target.table, ""), *key);
        });
    if (is_queued(state) && !facts_.columns.queue_is_null)
        notes_.attempt("find the jobs ahead", [&] { find_earlier_jobs(tables); });
}

void FactGatherer::describe_table(const Target& target) {
    const auto& table = target.table;
    facts_.strategy = table.strategy();
    facts_.has_dead_state = table.has_dead_state();
    facts_.table_filter = table.condition();
    facts_.keeps_done_jobs = table.keeps_done_jobs();
    facts_.key_is_per_job = std::ranges::any_of(table.lock_key(), [&](const KeyPart& part) {
        return part.is_column && part.text == table.column(Role::id);
    });
    facts_.now = target.now;
}

void FactGatherer::read_row(const JobTables& tables) {
    const Target& target = tables.target();
    facts_.job = find_job_summary(tables, facts_.id);
    const auto& view = tables.view();
    const auto row =
        fetch_unless_locked(target.database, sql::select_claim_columns(view.t), {.id = facts_.id});
    if (row.rows() == 0) {
        facts_.job.reset(); // it may just have finished
        return;
    }
    const auto& table = target.table;
    facts_.columns = {
        .passes_filter = as_integer(row.at(0, 0)) == 1,
        .queue_is_null = table.has(Role::queue) && std::holds_alternative<Null>(row.at(0, 1)),
        .status = table.has(Role::status) ? as_text(row.at(0, 2)).value_or("NULL") : "",
        .leased_until = table.time(Role::locked_until).decode(row.at(0, 3)),
        .lock_key = as_text(row.at(0, 4)),
        .partition_key = row.at(0, 5),
        .priority = as_integer(row.at(0, 6))};
    if (!table.has(Role::unique_key)) return;
    const auto select = sql::select_awaited_job(target.table_sql());
    const auto awaited = fetch_unless_locked(target.database, select, {.id = facts_.id});
    if (awaited.rows() == 0) return;
    facts_.awaited_job = query::decode_id(select, awaited.at(0, 0));
    facts_.awaited_key = as_text(awaited.at(0, 1));
}

void FactGatherer::read_workflow(const JobTables& tables) {
    const JobState state = facts_.job ? facts_.job->state : JobState::done;
    if (!is_queued(state) && !is_finished(state)) return;
    WorkflowReader reader(tables);
    if (!reader.is_available()) return;
    const auto job = rowq::to_string(facts_.id);
    if (state == JobState::done) {
        const auto& node = reader.node(sql::owner::of(sql::owner::job, job));
        if (node.promise && node.ended) facts_.result = reader.store().result_of(*node.promise);
        return;
    }
    if (state == JobState::waiting || is_finished(state)) facts_.waits = reader.waits_of(job);
    if (state != JobState::waiting) facts_.last_failed_step = reader.last_failed_step(job);
    const auto rows = reader.rows().jobs({job});
    for (const auto& [key, row] : rows) {
        facts_.died_with_parent = row.state == lifecycle::State::failed_by_dependency;
        if (is_queued(state) && row.marker.is_overdue(facts_.now) &&
            reader.rows().with_lifted_deadline(rows).empty())
            facts_.missed_deadline = row.marker.expires_at;
    }
    if (state == JobState::waiting && facts_.waits->empty()) read_row(tables); // it may have woken
}

void FactGatherer::read_past_runs(const Target& target) {
    auto page = sample_history(target, {.job = facts_.id}, runs_per_subject);
    facts_.runs = std::move(page.runs);
    facts_.history_since = page.oldest;
    constexpr std::size_t max_crashes = 1'000;
    if (std::ranges::count(facts_.runs, RunOutcome::crashed, &RunRecord::outcome) > 0)
        facts_.crashes =
            sample_history(target, {.outcomes = {RunOutcome::crashed}}, max_crashes).runs;
    if (facts_.job && !facts_.runs.empty() && is_failure(facts_.runs.front().outcome))
        read_runs_of_queue(target);
}

void FactGatherer::read_runs_of_queue(const Target& target) {
    constexpr std::size_t max_runs = 2'000;
    if (!facts_.runs_of_queue.empty()) return;
    facts_.runs_of_queue =
        sample_history(
            target, {.queue = facts_.job.value().queue, .since = facts_.now - problem_memory},
            max_runs)
            .runs;
}

// Looks at the last of the urgent jobs, because the first ones may have finished since the scan.
void FactGatherer::look_for_overtaking(const JobTables& tables, const QueuePosition::Scan& scan) {
    const JobInfo& job = facts_.job.value();
    if (job.state != JobState::due || !job.due_at || scan.more_urgent.empty() ||
        scan.priority_is_served || !is_very_long(facts_.now - *job.due_at, facts_.patience))
        return;
    const auto urgent = find_job_summary(tables, scan.more_urgent.back());
    if (!urgent || urgent->due_at <= job.due_at) return;
    read_runs_of_queue(tables.target());
    facts_.overtaken_by = urgent->id;
}

void FactGatherer::look_for_invalid_id(const Target& target) {
    const auto statement = sql::select_mistyped_id(target.table_sql());
    if (!statement) return;
    const auto row =
        fetch_unless_locked(target.database, *statement, {.lock = rowq::to_string(facts_.id)});
    facts_.has_invalid_id = row.rows() > 0 && !query::decode_id(*statement, row.at(0, 0));
}

void FactGatherer::find_earlier_jobs(const JobTables& tables) {
    const QueuePosition position(tables.target(), facts_);
    const bool due = sql::base_state(facts_.job.value().state) == JobState::due;
    // In relaxed order, a delayed job has no place in line yet.
    if (!due && fifo_order_of(position.order()) == FifoOrder::relaxed) return;
    const auto peers = position.running_peers();
    facts_.running_with_lock_key = peers.with_lock_key;
    facts_.running_with_partition_key = peers.with_partition_key;
    if (!position.can_scan())
        return notes_.add(
            "Could not find the jobs ahead, because the table is large and has no claim index: run "
            "`rowq doctor`.");
    const auto scan = position.scan();
    facts_.ahead = scan.ahead;
    facts_.keys_take_turns = position.within_key();
    if (!has_groups(position.order())) look_for_overtaking(tables, scan);
    for (const auto& id : scan.heads) {
        auto head = find_job_summary(tables, id);
        if (!head || head->state == JobState::done) continue;
        facts_.fifo_head = FifoHead{std::move(*head), position.group(), position.order()};
        return;
    }
}

Explanation gather_and_decide(
    const Source& source, const Id& id, const DoctorOptions& patience, PastRuns past_runs) {
    JobFacts facts{.id = id, .table = source.described().name(), .patience = patience};
    ExplainNotes notes;
    try {
        FactGatherer(source, past_runs, facts, notes).gather();
    } catch (const Error& error) {
        throw error.at(facts.table, "");
    }
    auto reasons = decide_reasons(facts);
    return {std::move(facts.job), std::move(reasons), notes.take()};
}

} // namespace

std::optional<JobInfo> find_job_summary(const JobTables& tables, const Id& id) {
    const auto filter = tables.checked({.ids = {id}});
    if (!filter) return std::nullopt;
    auto jobs = read_job_infos(tables, tables.view(), *filter, 0);
    if (jobs.empty()) return std::nullopt;
    return std::move(jobs.begin()->second);
}

RunPage sample_history(const Target& target, RunFilter filter, std::size_t limit) try {
    const auto deadline = runtime::Deadline::after(std::chrono::seconds(1));
    return read_history(
        target, {.filter = std::move(filter),
                 .limit = limit,
                 .with_contents = false,
                 .progress = [&](Timestamp) { return !deadline.has_passed(); }});
} catch (const Error& error) {
    if (!control::is_unavailable(error)) throw;
    return {};
}

Explanation explain(const Source& source, const Id& id) {
    return gather_and_decide(source, id, {}, PastRuns::read);
}

Explanation explain_present(const Source& source, const Id& id, const DoctorOptions& patience) {
    return gather_and_decide(source, id, patience, PastRuns::ignored);
}

} // namespace rowq::detail::admin
