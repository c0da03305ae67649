#include "publish/unique_push.hpp"

#include "base/value_conversions.hpp"
#include "control/registry.hpp"
#include "preflight/topology.hpp"
#include "query/bind.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <map>
#include <set>
#include <utility>

namespace rowq::detail {

namespace {

constexpr std::chrono::hours max_unique_window{24 * 36'525};
// A job that is due this soon may already be running on a host whose clock is ahead.
constexpr std::chrono::seconds twin_clock_margin{10};

// Whether workers claim a job on SQLite without waiting for the write lock.
bool claims_without_writing(const Table& table, db::Kind kind) {
    const auto strategy = table.strategy();
    return kind == db::Kind::sqlite && strategy != ClaimStrategy::lease &&
           (strategy == ClaimStrategy::row_lock || !table.has(Role::attempt));
}

std::optional<Registration> registration_through(
    db::Kind kind, const Table& table, const control::RunCalls& run) {
    const auto read = [&](const std::string& statement) {
        const db::Query query(statement);
        return std::move(run(std::array{db::Call{&query, {}}}).front());
    };
    return control::look_up_registration(kind, table.name(), read).registration;
}

// Throws unless the description shows a twin's state as the table's workers record it.
void check_shows_twins(const sql::TableSql& t, const std::optional<Registration>& registered) {
    const auto wanted = control::registration_of(t.table);
    // As in a subscription, the description may add FIFO order.
    if (registered && *registered != wanted &&
        *registered != Registration{wanted.claim, wanted.lock_key})
        throw control::conflict_error(t.table.name(), *registered, wanted);

    const auto require = [&](Role role, bool is_known_otherwise, std::string_view state) {
        const auto name = to_string(role);
        if (is_known_otherwise || t.has(role) || t.catalog.find(name) == nullptr ||
            t.table.find_named(name) != nullptr)
            return;
        throw Error(
            ErrorCode::invalid_config,
            fmt::format(
                "the description omits the table's column {}, so a unique push would take a {} twin "
                "for a waiting one: describe the table as its workers do",
                name, state));
    };
    require(Role::failed_at, t.table.has(Status::dead), "dead");
    require(Role::processed_at, t.has(Role::status), "done");
    require(Role::locked_until, registered.has_value(), "running");
}

// Replacing or following a twin relies on seeing whether a worker holds it.
void check_cluster_allows_push(db::Cluster cluster, const Table& table, OnConflict policy) {
    if (cluster.kind == db::ClusterKind::none) return;
    preflight::Features features;
    if (policy != OnConflict::keep) features.push_back(preflight::feature_of(table.strategy()));
    if (policy == OnConflict::follow) features.push_back(preflight::feature::unique_follow);
    preflight::throw_errors(preflight::check_topology({.cluster = cluster}, features));
}

} // namespace

void UniquePush::check(const Table& table, db::Kind kind, const Request& request) {
    const auto require = [](bool condition, std::string_view text) {
        if (!condition) throw Error(ErrorCode::invalid_config, text);
    };
    for (const auto& key : request.keys)
        require(
            !key.empty() && key.size() <= sql::max_unique_key_bytes && is_text_id(key),
            "a unique key must be 1 to 255 bytes of UTF-8 without zero bytes; hash a longer one");
    require(
        request.queue.size() <= sql::max_shared_queue_bytes,
        "unique keys need a queue name of at most 255 bytes");
    require(
        request.window.count() >= 0 && request.window <= max_unique_window,
        "the window of a unique key must be between 0 and 100 years");
    if (request.on_conflict == OnConflict::keep) return;
    require(
        request.window.count() == 0,
        "a window drops jobs, which replace and follow never do: use the conflict policy keep");
    require(
        table.has(Role::retry_after) || table.fifo(),
        "replace and follow need a retry_after column or FIFO order, to make a job wait for its "
        "running twin: add the column, or use the conflict policy keep");
    require(
        request.owner != Owner::open_transaction || !claims_without_writing(table, kind),
        "on SQLite, a worker with this claim strategy could start the twin before your "
        "transaction commits: push after the commit, use leases, or use the conflict policy keep");
}

std::shared_ptr<const control::UniqueKeys> UniquePush::open(
    db::Kind kind, const Table& table, const control::RunCalls& run) {
    const auto registered = registration_through(kind, table, run);
    auto opened =
        control::UniqueKeys::open(kind, control::with_registered_key(table, registered), run);
    if (opened.access == control::TableAccess::denied)
        throw Error(
            ErrorCode::schema,
            "unique keys need all privileges on the rows of the control table rowq_unique_keys",
            {.cause = ErrorCause::permission_denied});
    if (!opened.keys)
        throw Error(
            ErrorCode::schema,
            fmt::format(
                "unique keys need rowq's control tables, which are missing, outdated or hidden from "
                "this user: run \"{}\", or call rowq::migrate()",
                control::command_for("migrate", table.name())));
    const auto& t = opened.keys->table();
    if (t.catalog.columns.empty()) throw Error(ErrorCode::schema, "the table does not exist");
    check_shows_twins(t, registered);
    if (kind != db::Kind::sqlite || t.has(Role::created_at) || !table.find(Role::id)->generated ||
        t.find(Role::id) == nullptr || t.find(Role::id)->default_value != "identity")
        return std::move(opened.keys);
    const auto reuses_ids = sql::sqlite_reuses_ids(t);
    if (run(std::array{query::bind(reuses_ids, {})}).front().rows() == 0)
        return std::move(opened.keys);
    throw Error(
        ErrorCode::invalid_config,
        "SQLite reuses this table's ids, so a new job could be taken for a finished twin: declare "
        "the id as INTEGER PRIMARY KEY AUTOINCREMENT, or describe a created_at column");
}

UniquePush::UniquePush(
    db::Database& database, const control::UniqueKeys& keys, const Clock& clock,
    const Request& request)
    : database_(database), keys_(keys), clock_(clock), request_(request) {}

const control::TwinRef* UniquePush::Entry::twin() const noexcept {
    if (state.record.next && state.next.unfinished()) return &*state.record.next;
    return state.record.job && state.job.unfinished() ? &*state.record.job : nullptr;
}

std::vector<PushResult> UniquePush::run(db::Transaction& transaction, const Insert& insert) {
    check_cluster_allows_push(database_.cluster(), table_, request_.on_conflict);
    guard_.reset();
    auto all = distinct_keys();
    Entries entries;
    for (auto& entry : all) entries.push_back(&entry);
    const auto in_transaction = control::calls_in(transaction);
    const bool keeps = request_.on_conflict == OnConflict::keep;

    if (keeps && reads_through_broker()) remove_committed_duplicates(entries);
    lock_keys(in_transaction, entries);
    inspect_twins(in_transaction, entries);
    if (keeps)
        remove_duplicates(entries);
    else
        lock_waiting_twins(transaction, entries);
    std::ranges::sort(entries, {}, &Entry::index);
    write(transaction, entries, insert);

    std::vector<PushResult> results;
    const auto key_of = [](const Entry& entry) -> const auto& { return entry.state.record.key; };
    for (const auto& key : request_.keys) {
        const Entry& entry = *std::ranges::lower_bound(all, key, {}, key_of);
        const bool represents = entry.index == results.size();
        results.push_back(
            {entry.result.id, represents ? entry.result.outcome : PushOutcome::duplicate});
    }
    return results;
}

// Sorted by key, so that concurrent pushes lock their keys in the same order.
std::vector<UniquePush::Entry> UniquePush::distinct_keys() const {
    std::map<std::string_view, std::size_t> indexes;
    for (std::size_t i = 0; i < request_.keys.size(); ++i) {
        auto& index = indexes.try_emplace(request_.keys[i], i).first->second;
        if (request_.on_conflict == OnConflict::replace) index = i;
    }
    std::vector<Entry> entries;
    entries.reserve(indexes.size());
    for (const auto& [key, index] : indexes)
        entries.push_back({index, {{request_.queue, std::string(key)}}});
    return entries;
}

// On SQLite, the transaction that has the write lock sees the latest state.
bool UniquePush::reads_through_broker() const noexcept {
    return request_.owner != Owner::rowq && database_.kind() != db::Kind::sqlite;
}

std::vector<control::KeyState*> UniquePush::states_of(const Entries& entries) {
    std::vector<control::KeyState*> states;
    for (auto* entry : entries) states.push_back(&entry->state);
    return states;
}

// Applies OnConflict::keep, and leaves the entries that need a job.
void UniquePush::remove_duplicates(Entries& entries) const {
    const auto now = clock_.now();
    std::erase_if(entries, [&](Entry* entry) {
        const auto& record = entry->state.record;
        const auto* twin = entry->twin();
        if (twin == nullptr && record.job && record.window_end > now) twin = &*record.job;
        if (twin != nullptr) entry->result = {twin->id, PushOutcome::duplicate};
        return twin != nullptr;
    });
}

// Finds duplicates without any statement or lock in the application's transaction.
void UniquePush::remove_committed_duplicates(Entries& entries) const {
    const auto read = control::calls_on(database_);
    const auto states = states_of(entries);
    keys_.load(read, keys_.statements().find, states);
    keys_.inspect(read, states, clock_.now());
    remove_duplicates(entries);
}

// Above READ COMMITTED, PostgreSQL refuses to lock a key that changed after the snapshot. That
// mostly means that a concurrent push has won, so the key is a duplicate and needs no lock.
void UniquePush::lock_keys(const control::RunCalls& run, Entries& entries) const {
    const auto& statements = keys_.statements();
    const bool recovers = request_.on_conflict == OnConflict::keep && reads_through_broker() &&
                          database_.kind() == db::Kind::postgres;
    while (!entries.empty()) {
        // Sent alone: a handler's connection switches to rowq's settings with its first call, and
        // cannot recover if that one fails.
        if (recovers) run(std::array{db::Call{&statements.savepoint, {}}});
        std::vector<db::Call> calls;
        for (const auto* entry : entries)
            calls.push_back(control::UniqueKeys::call_for(statements.reserve, entry->state.record));
        if (recovers) calls.push_back({&statements.release, {}});
        try {
            control::run_all(run, calls);
            break;
        } catch (const Error& error) {
            if (!recovers || error.cause() != ErrorCause::conflict) throw;
            run(std::array{db::Call{&statements.roll_back, {}}});
            run(std::array{db::Call{&statements.release, {}}});
            const auto before = entries.size();
            remove_committed_duplicates(entries);
            if (entries.size() == before) throw;
        }
    }
    keys_.load(run, statements.find_reserved, states_of(entries));
}

// Only the transaction itself sees the jobs that it has pushed.
void UniquePush::inspect_twins(const control::RunCalls& run, const Entries& entries) const {
    if (!reads_through_broker()) return keys_.inspect(run, states_of(entries), clock_.now());
    const auto read = control::calls_on(database_);
    Entries used = entries;
    std::erase_if(used, [](const Entry* entry) { return !entry->state.record.job; });
    std::vector<control::KeyState> copies;
    std::vector<control::KeyState*> pointers;
    copies.reserve(used.size());
    for (const auto* entry : used) pointers.push_back(&copies.emplace_back(entry->state));
    keys_.load(read, keys_.statements().find, pointers);

    std::vector<control::UniqueKeys::Lookup> committed, own;
    for (std::size_t i = 0; i < used.size(); ++i) {
        auto& state = used[i]->state;
        const auto& before = used[i]->committed = std::move(copies[i].record);
        const auto add = [&](const std::optional<control::TwinRef>& job, control::Twin& twin) {
            if (!job) return;
            auto& lookups = job == before.job || job == before.next ? committed : own;
            lookups.push_back({request_.queue, *job, twin});
        };
        add(state.record.job, state.job);
        add(state.record.next, state.next);
    }
    keys_.inspect(read, committed, clock_.now());
    keys_.inspect(run, own, clock_.now());
}

// Sets Entry::is_twin_free. A twin that anyone else has locked counts as running, which at worst
// costs one more job.
void UniquePush::lock_waiting_twins(db::Transaction& transaction, const Entries& entries) {
    Entries waiting, held_already;
    for (auto* entry : entries) {
        const auto& [record, job, next] = entry->state;
        if ((next.unfinished() ? next : job).phase != control::Twin::Phase::waiting) continue;
        const bool is_own = reads_through_broker() && record.revision != entry->committed.revision;
        (is_own ? held_already : waiting).push_back(entry);
    }
    // Asks another session first. This one may hold the claim, as when a handler pushes its own
    // key, and must not keep the row of a running job locked.
    if (reads_through_broker() && table_.strategy() == ClaimStrategy::row_lock)
        keep_lockable(control::calls_on(database_), waiting);
    if (reads_through_broker()) keep_unclaimed(nullptr, waiting);
    keep_lockable(control::calls_in(transaction), waiting);
    keep_unclaimed(reads_through_broker() ? nullptr : &transaction, waiting);
    for (const auto* list : {&waiting, &held_already}) {
        for (auto* entry : *list) entry->is_twin_free = true;
    }
    // A held follower is not running. A job behind it would make the key forget the running twin.
    const auto soon = clock_.now() + twin_clock_margin;
    for (const auto* entry : entries) {
        const auto& state = entry->state;
        if (!entry->is_twin_free && state.job.unfinished() && state.holds_follower() &&
            state.record.held_until > soon)
            throw Error(
                ErrorCode::database,
                "another session has locked the job that waits for this key's running twin: repeat "
                "the transaction",
                {.retryable = true, .cause = ErrorCause::conflict});
    }
}

// Locks the twins' rows, and leaves the entries whose twin is still waiting.
void UniquePush::keep_lockable(const control::RunCalls& run, Entries& entries) const {
    std::vector<control::Twin> twins(entries.size());
    std::vector<control::UniqueKeys::Lookup> lookups;
    for (std::size_t i = 0; i < entries.size(); ++i)
        lookups.push_back({request_.queue, *entries[i]->twin(), twins[i]});
    keys_.inspect(run, lookups, clock_.now(), control::UniqueKeys::Locking::skip_locked);
    Entries locked;
    for (std::size_t i = 0; i < entries.size(); ++i) {
        if (twins[i].phase == control::Twin::Phase::waiting) locked.push_back(entries[i]);
    }
    entries = std::move(locked);
}

// Leaves the entries whose twin has no advisory lock or file lock. Without a transaction, uses one
// of the broker's.
void UniquePush::keep_unclaimed(db::Transaction* transaction, Entries& entries) {
    const bool without_writing = claims_without_writing(table_, database_.kind());
    if (entries.empty() || (table_.strategy() != ClaimStrategy::advisory && !without_writing))
        return;
    std::vector<Id> ids;
    for (const auto* entry : entries) ids.push_back(entry->twin()->id);
    const auto guard = std::make_shared<control::ClaimGuard>(database_, keys_.table());
    std::set<Id> unclaimed;
    const auto probe = [&](db::Transaction& in) {
        const auto found = guard->unclaimed(in, ids, clock_.now() + twin_clock_margin);
        unclaimed = {found.begin(), found.end()};
    };
    if (transaction != nullptr)
        probe(*transaction);
    else
        database_.transact([&](db::Transaction& own) {
            probe(own);
            return own.finish({});
        });
    std::erase_if(entries, [&](const Entry* one) { return !unclaimed.contains(one->twin()->id); });
    // A twin that is only relied on may start at once, unless it must see the application's writes.
    if (without_writing &&
        (request_.on_conflict == OnConflict::replace || request_.owner == Owner::handler))
        guard_ = guard;
}

void UniquePush::write(
    db::Transaction& transaction, const Entries& entries, const Insert& insert) const {
    std::vector<db::Call> calls;
    Entries added;
    std::vector<std::size_t> indexes;
    for (auto* entry : entries) {
        ++entry->state.record.revision;
        if (request_.on_conflict == OnConflict::follow && entry->is_twin_free) {
            entry->result = {entry->twin()->id, PushOutcome::duplicate};
            if (reads_through_broker()) calls.push_back(keys_.save(entry->state.record));
        } else {
            added.push_back(entry);
            indexes.push_back(entry->index);
        }
    }
    const auto ids = indexes.empty() ? std::vector<Id>() : insert(transaction, indexes);
    std::vector<control::Twin> rows(added.size());
    std::vector<control::UniqueKeys::Lookup> lookups;
    for (std::size_t i = 0; i < added.size(); ++i) {
        added[i]->result.id = ids.at(i);
        lookups.push_back({request_.queue, {ids[i]}, rows[i]});
    }
    const auto run = control::calls_in(transaction);
    keys_.inspect(run, lookups, clock_.now());
    for (std::size_t i = 0; i < added.size(); ++i) record_job(*added[i], rows[i], calls);
    control::run_all(run, calls);
}

// Makes the inserted job the key's last one. A replaced twin is deleted instead of overwritten, so
// that no worker's ack can ever remove the new payload.
void UniquePush::record_job(
    Entry& entry, const control::Twin& inserted, std::vector<db::Call>& calls) const {
    auto& state = entry.state;
    const auto* ahead = entry.twin();
    entry.result.outcome = ahead != nullptr ? PushOutcome::queued_behind : PushOutcome::inserted;
    if (entry.is_twin_free) {
        calls.push_back(keys_.remove_job(ahead->id));
        (state.next.unfinished() ? state.next : state.job).phase = control::Twin::Phase::gone;
        ahead = entry.twin();
        entry.result.outcome = PushOutcome::replaced;
    }
    const auto now = clock_.now();
    const control::TwinRef job{entry.result.id, inserted.fingerprint};
    control::KeyRecord record = state.record;
    record.job = ahead != nullptr ? *ahead : job;
    record.next = ahead != nullptr ? std::optional(job) : std::nullopt;
    record.next_due = inserted.due_at.value_or(now);
    record.held_until = {};
    // In strict order, and without due times, a FIFO group keeps the follower behind its twin.
    if (ahead != nullptr && !table_.strict_order() && table_.has(Role::retry_after)) {
        record.held_until = control::hold_time(record.next_due, now);
        calls.push_back(keys_.reschedule_job(job.id, record.held_until));
    }
    if (request_.window.count() > 0) record.window_end = now + request_.window;
    record.check_at =
        std::max(std::max(now, record.next_due) + control::min_key_lifetime, record.window_end);
    calls.push_back(keys_.save(record));
}

} // namespace rowq::detail
