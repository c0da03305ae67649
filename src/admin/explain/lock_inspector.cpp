#include "admin/explain/lock_inspector.hpp"

#include "base/sanitize_text.hpp"
#include "base/value_conversions.hpp"
#include "claim/file_lock/file_lock_claims.hpp"
#include "db/ofd_file_locks.hpp"
#include "db/sqlite/lock_holder.hpp"
#include "query/bind.hpp"

#include <algorithm>
#include <array>
#include <thread>

namespace rowq::detail::admin {

namespace {

constexpr std::chrono::milliseconds table_lock_timeout{250}; // MySQL rounds it up to 1 s
constexpr std::chrono::milliseconds min_lock_duration{100};

constexpr const char* data_node_locks_note =
    "Could not see the locks on the data nodes: query citus_locks and citus_lock_waits.";

// Returns the lock that `inspect` finds, unless it is missing in any of the later samples.
template <class Inspect>
std::optional<HeldLock> lasting_lock(const Inspect& inspect, int samples = 1) {
    std::optional<HeldLock> lock = inspect();
    for (int i = 0; lock && i < samples; ++i) {
        std::this_thread::sleep_for(min_lock_duration / samples);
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

} // namespace

LockInspector::LockInspector(db::Database& database, const Table& table, ExplainNotes& notes)
    : database_(database),
      table_(table),
      notes_(notes),
      table_queries_(sql::table_lock_queries(database.kind(), table)) {}

bool LockInspector::readers_are_blocked() try {
    return table_queries_ && waits_for_lock(table_queries_->read_probe);
} catch (const Error& error) {
    if (error.code() == ErrorCode::schema) return false; // Source::open() says it more clearly
    throw error.at(table_.name(), "");
}

HeldLock LockInspector::table_lock_holders() {
    auto lock = find_holders(table_queries_.value().holders);
    if (lock.holders.empty() && table_.bucketed()) notes_.add(data_node_locks_note);
    return lock;
}

void LockInspector::inspect_table(JobFacts& facts) {
    notes_.attempt("check for a table lock", [&] {
        if (!table_queries_) {
            // A busy writer holds the lock most of the time, so two samples are not enough.
            constexpr int samples = 20;
            const auto path = sqlite_path();
            facts.database_lock = lasting_lock([&] { return sqlite_write_lock(path); }, samples);
        } else if (!table_queries_->write_probe) {
            facts.table_lock = lasting_lock([&] { return find_lock(table_queries_->holders, {}); });
        } else if (waits_for_lock(*table_queries_->write_probe)) {
            facts.table_lock = table_lock_holders();
        }
    });
}

void LockInspector::inspect_job(const Target& target, JobFacts& facts) {
    if (target.table.bucketed()) return notes_.add(data_node_locks_note);
    const auto queries = sql::row_lock_queries(database_.kind(), target.table_sql());
    if (!queries) return notes_.attempt("check the file locks", [&] { inspect_file_locks(facts); });
    facts.key_lock = find_lock(queries->key_holders, facts.id);
    if (queries->probe && facts.table_lock) return; // the probe would wait for that lock
    notes_.attempt("check for a row lock", [&] {
        facts.row_lock = lasting_lock([&] { return find_row_lock(*queries, facts.id); });
    });
}

void LockInspector::inspect_waiters(const Target& target, JobFacts& facts) {
    if (const auto queries = sql::row_lock_queries(database_.kind(), target.table_sql()))
        facts.row_waiters = lasting_lock([&] { return find_lock(queries->waiters, facts.id); });
}

bool LockInspector::waits_for_lock(const sql::Statement& probe) try {
    database_.read(std::array{query::bind(probe, {})}, {.lock = table_lock_timeout});
    return false;
} catch (const Error& error) {
    if (error.cause() == ErrorCause::lock_not_available) return true;
    throw;
}

HeldLock LockInspector::find_holders(const sql::HolderQueries& queries, const Id& id) {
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

std::optional<HeldLock> LockInspector::find_lock(const sql::HolderQueries& queries, const Id& id) {
    auto lock = find_holders(queries, id);
    if (lock.holders.empty()) return std::nullopt;
    return lock;
}

std::optional<HeldLock> LockInspector::find_row_lock(
    const sql::RowLockQueries& queries, const Id& id) {
    if (!queries.probe) return find_conflicting_lock(queries, id);
    // A claim that skipped the row during the probe would run a later job of its key first.
    if (table_.keyed()) {
        auto lock = find_lock(queries.row_holders, id);
        if (!lock || lock->holders.front().certain) return lock;
        notes_.add(
            "Could not check for a row lock, because trying to take it could reorder the jobs of a "
            "partition key. The oldest transaction that locks any row is that of session " +
            lock->holders.front().session + ".");
        return std::nullopt;
    }
    const auto free = database_.read(
        std::array{query::bind(*queries.probe, {.id = id})}, {.lock = table_lock_timeout});
    if (free.front().rows() > 0) return std::nullopt;
    return find_holders(queries.row_holders, id);
}

// Leaves out the locks of foreign keys, which do not hold up a claim.
std::optional<HeldLock> LockInspector::find_conflicting_lock(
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

void LockInspector::inspect_file_locks(JobFacts& facts) {
    if (table_.strategy() == ClaimStrategy::lease) return;
    const auto& key = facts.columns.lock_key;
    const auto number = key ? claim::key_lock_number(*key)
                            : claim::row_lock_number(sql::lower(table_.relation()), facts.id);
    if (!db::file_lock_is_held(sqlite_path(), number)) return;
    (key ? facts.key_lock : facts.claim_lock).emplace();
}

std::string LockInspector::sqlite_path() {
    return as_text(query::fetch(database_, sql::select_sqlite_path(), {}).at(0, 0)).value_or("");
}

} // namespace rowq::detail::admin
