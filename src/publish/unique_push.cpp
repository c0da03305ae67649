// A push reads the jobs of its keys, locks those that it replaces or relies on, and inserts. The
// unique index has the last word: a key that has changed meanwhile goes into another round.
#include "publish/unique_push.hpp"

#include "base/value_conversions.hpp"
#include "control/claim_guard.hpp"
#include "control/registry.hpp"
#include "preflight/topology.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <set>

namespace rowq::detail {

namespace {

constexpr std::size_t keys_per_read = 512;
constexpr int max_unique_rounds = 500;
// MySQL reports a lost race like the violation of any other unique index, which no retry resolves.
constexpr int max_duplicate_errors = 30;

struct ExistingJob {
    Id id;
    std::string key;
    std::size_t slot;
    bool running;
    bool ending;       // it has ended or is being cancelled, so it stands in for no new job
    bool only_callers; // only the caller sees it: it is uncommitted, or left in an old snapshot
    bool gone = false;
    bool deferred = slot > 0;
};

class UniquePush {
public:
    UniquePush(
        db::Database& database, const UniqueTable& table, const PushTransaction& transaction,
        Inserts& inserts, std::span<const std::string> keys, const UniqueOptions& options)
        : database_(database),
          table_(table),
          transaction_(transaction),
          inserts_(inserts),
          keys_(keys),
          options_(options) {}

    [[nodiscard]] std::vector<PushResult> execute();

private:
    struct Entry {
        std::size_t index;         // of the job that represents the key
        std::optional<Id> id = {}; // set once the key is dealt with
        PushOutcome outcome = PushOutcome::inserted;
        std::vector<const ExistingJob*> existing = {};
    };
    using Jobs = std::vector<ExistingJob>;

    [[nodiscard]] std::optional<PushResult> try_single_insert();
    db::Results work(db::Transaction& in);
    [[nodiscard]] claim::Effects effects(db::Transaction& in) const;
    [[nodiscard]] std::vector<std::string_view> pending_keys() const;
    void observe_windows(db::Transaction& in);
    [[nodiscard]] bool expects_new_keys(db::Transaction& in) const;
    [[nodiscard]] Jobs find_existing(db::Transaction& in, bool is_first) const;
    void decode(const db::Result& rows, Jobs& jobs) const;
    [[nodiscard]] bool lock_waiting(db::Transaction& in, Jobs& jobs);
    [[nodiscard]] std::vector<ExistingJob*> fail_to_lock(
        db::Transaction& in, const std::vector<ExistingJob*>& jobs, bool skips) const;
    void find_claimed(db::Transaction& in, Jobs& jobs, bool by_row_lock);
    [[nodiscard]] std::vector<Inserts::KeyedRow> apply_policy(
        db::Transaction& in, const Jobs& jobs);
    bool insert(db::Transaction& in, std::span<const Inserts::KeyedRow> rows, bool may_finish);
    [[nodiscard]] bool lost_race(const Error& error) {
        return is_mysql_ && error.cause() == ErrorCause::duplicate &&
               ++lost_races_ < max_duplicate_errors;
    }

    db::Database& database_;
    const UniqueTable& table_;
    const PushTransaction& transaction_;
    Inserts& inserts_;
    std::span<const std::string> keys_;
    const UniqueOptions& options_;
    const sql::TableSql t_{inserts_.t.dialect, table_.table, table_.catalog};
    const std::string& queue_ = inserts_.settings.front().queue;
    const bool keeps_ = options_.on_conflict == OnConflict::keep;
    const bool has_window_ = options_.window.count() > 0;
    const bool writes_after_insert_ = has_window_ || transaction_.effects != nullptr;
    const bool is_mysql_ = !t_.dialect.returns_rows();
    const bool is_sqlite_ = database_.kind() == db::Kind::sqlite;
    // On SQLite, the transaction that has the write lock sees the latest state.
    const bool asks_broker_ = transaction_.is_callers && !is_sqlite_;
    // An insert that skips conflicts finds the jobs in slot 0 more cheaply than a read. But a job
    // that is then deferred is inserted after the others, so this is only for jobs without an order.
    const bool insert_finds_holders_ =
        keeps_ && !is_mysql_ && !asks_broker_ && !t_.table.fifo() && !options_.push.partition_key;
    std::map<std::string_view, Entry> entries_;
    std::vector<Id> replaced_;
    std::set<std::pair<Id, bool>> missed_; // the jobs, and their slots, that could not be locked
    std::optional<control::ClaimGuard> guard_; // holds SQLite's file locks until the commit
    int lost_races_ = 0;
};

std::vector<PushResult> UniquePush::execute() {
    preflight::Features features;
    if (!keeps_) features.push_back(preflight::feature_of(t_.table.strategy()));
    if (options_.on_conflict == OnConflict::follow)
        features.push_back(preflight::feature::unique_follow);
    preflight::throw_errors(preflight::check_topology({.cluster = database_.cluster()}, features));

    if (const auto result = try_single_insert()) return {*result};
    for (bool done = false; !done;) {
        try {
            transaction_.run([&](db::Transaction& in) { return work(in); });
            done = true;
        } catch (const Error& error) {
            if (transaction_.is_callers || !lost_race(error)) throw;
        }
    }
    if (keeps_ && keys_.size() > 1)
        *table_.had_duplicates = std::ranges::any_of(
            entries_, [](const auto& one) { return one.second.outcome == PushOutcome::duplicate; });
    std::vector<PushResult> results;
    for (const auto& key : keys_) {
        const Entry& entry = entries_.at(key);
        const bool represents = entry.index == results.size();
        results.push_back({entry.id.value(), represents ? entry.outcome : PushOutcome::duplicate});
    }
    return results;
}

// The common case in one round trip; on MySQL, a duplicate takes a second. In the caller's
// REPEATABLE READ transaction, InnoDB would lock a gap of the index for sql::last_slot().
std::optional<PushResult> UniquePush::try_single_insert() {
    if (keys_.size() > 1 || !keeps_ || writes_after_insert_ || (is_mysql_ && asks_broker_))
        return {};
    auto find = query::bind(table_.find_one, {.queue = queue_});
    find.parameters[0] = keys_.front();
    std::size_t next = 0;
    auto chunk = inserts_.chunk(next, 1, std::array{Inserts::KeyedRow{0, keys_.front()}});
    if (!is_mysql_ && !is_sqlite_) chunk.calls.push_back(find);
    db::Results results;
    Jobs jobs;
    try {
        transaction_.run([&](db::Transaction& in) {
            if (!is_sqlite_) return results = in.finish(chunk.calls);
            results = in.run(chunk.calls); // without a network, only a duplicate needs the lookup
            if (results.front().rows() == 0) results.push_back(in.run({&find, 1}).front());
            return in.finish({});
        });
        if (is_mysql_ || results.front().rows() > 0)
            return PushResult{inserts_.ids(chunk.rows.front(), results.front()).front()};
        decode(results[1], jobs);
    } catch (const Error& error) {
        // Above READ COMMITTED, PostgreSQL refuses a conflict with a job that is newer than the
        // snapshot. The session's savepoint has undone that failure.
        const bool is_newer =
            transaction_.survives_errors && asks_broker_ && error.cause() == ErrorCause::conflict;
        if (!is_newer && !lost_race(error)) throw;
        decode(database_.read({&find, 1}).front(), jobs);
    }
    std::erase_if(jobs, [](const ExistingJob& job) { return job.ending; });
    if (jobs.empty()) return {};
    return PushResult{
        std::ranges::max(jobs, {}, &ExistingJob::deferred).id, PushOutcome::duplicate};
}

db::Results UniquePush::work(db::Transaction& in) {
    entries_.clear();
    missed_.clear();
    replaced_.clear();
    for (std::size_t i = 0; i < keys_.size(); ++i) {
        auto& entry = entries_.try_emplace(keys_[i], Entry{i}).first->second;
        if (options_.on_conflict == OnConflict::replace) entry.index = i;
    }
    if (is_sqlite_) in.run(std::array{query::bind(table_.jobs.take_write_lock, {})});
    if (has_window_) observe_windows(in);
    for (int round = 0; !pending_keys().empty(); ++round) {
        if (round == max_unique_rounds)
            throw Error(
                ErrorCode::database,
                "the jobs of a unique key keep changing, or a trigger or policy hides them: repeat "
                "the transaction",
                {.retryable = true, .cause = ErrorCause::conflict});
        auto jobs = round == 0 && expects_new_keys(in) ? Jobs() : find_existing(in, round == 0);
        if (!lock_waiting(in, jobs)) continue;
        const auto rows = apply_policy(in, jobs);
        // On MySQL, an insert that succeeds has inserted all its rows.
        if (insert(
                in, rows,
                is_mysql_ && !writes_after_insert_ && rows.size() == pending_keys().size()))
            return {};
    }
    std::vector<db::Call> windows;
    const std::int64_t end = (inserts_.clock.now() + options_.window).time_since_epoch().count();
    for (const auto& [key, entry] : entries_) {
        if (has_window_ && entry.outcome != PushOutcome::duplicate)
            windows.push_back(db::make_call(
                table_.windows.open,
                {queue_, std::string(key), rowq::to_string(entry.id.value()), end}));
    }
    return in.finish(claim::effect_calls(effects(in), std::move(windows)));
}

claim::Effects UniquePush::effects(db::Transaction& in) const {
    if (transaction_.effects == nullptr) return {};
    std::vector<PushEffects::Job> inserted;
    std::vector<Id> kept;
    for (const auto& [key, entry] : entries_) {
        if (entry.outcome == PushOutcome::duplicate)
            kept.push_back(entry.id.value());
        else
            inserted.push_back({entry.index, entry.id.value()});
    }
    std::ranges::sort(inserted, {}, &PushEffects::Job::index);
    auto all = transaction_.effects->effects_for_existing(in, kept, replaced_);
    std::ranges::move(transaction_.effects->effects_for(in, inserted), std::back_inserter(all));
    return all;
}

std::vector<std::string_view> UniquePush::pending_keys() const {
    std::vector<std::string_view> keys;
    for (const auto& [key, entry] : entries_) {
        if (!entry.id) keys.push_back(key);
    }
    return keys;
}

void UniquePush::observe_windows(db::Transaction& in) {
    std::vector<db::Call> calls;
    for (const auto* query : {&table_.windows.reserve, &table_.windows.find}) {
        for (const auto& [key, entry] : entries_)
            calls.push_back(db::make_call(*query, {queue_, std::string(key)}));
    }
    const auto results = in.run(calls);
    std::size_t position = entries_.size();
    for (auto& [key, entry] : entries_) {
        const auto& window = results[position++];
        if (as_integer(window.at(0, 1)) <= inserts_.clock.now().time_since_epoch().count())
            continue;
        const auto text = as_text(window.at(0, 0)).value_or("");
        const auto number = parse_number<std::int64_t>(text);
        entry.id = number && std::to_string(*number) == text ? Id(*number) : Id(text);
        entry.outcome = PushOutcome::duplicate;
    }
}

// On MySQL, looking a batch's keys up costs half as much as inserting it. While no job is deferred,
// the insert itself fails for any key that is taken, and the next try looks them up.
bool UniquePush::expects_new_keys(db::Transaction& in) const {
    if (!is_mysql_ || !keeps_ || transaction_.is_callers || keys_.size() == 1 || lost_races_ > 0 ||
        *table_.had_duplicates)
        return false;
    const std::array find{query::bind(table_.jobs.any_deferred, {.queue = queue_})};
    return in.run(find).front().rows() == 0;
}

// The broker's connection sees the latest commits at any isolation level of the caller, and leaves
// no lock in the caller's transaction.
UniquePush::Jobs UniquePush::find_existing(db::Transaction& in, bool is_first) const {
    const auto keys = pending_keys();
    Jobs jobs, callers;
    for (std::size_t i = 0; i < keys.size(); i += keys_per_read) {
        const auto some = std::span(keys).subspan(i, std::min(keys_per_read, keys.size() - i));
        const auto read = [&](bool by_broker, bool only_deferred, Jobs& found) {
            const auto select = sql::select_existing_jobs(
                t_, table_.control, some, only_deferred, asks_broker_ && !by_broker);
            const std::array find{query::bind(select, {.queue = queue_})};
            decode(
                (by_broker ? database_.read(find, {.grows_pool = true}) : in.run(find)).front(),
                found);
        };
        // At SERIALIZABLE, MySQL locks what it reads, so the first round spares running jobs.
        if (asks_broker_ && !(is_first && keeps_)) read(false, is_first && is_mysql_, callers);
        read(asks_broker_, is_first && insert_finds_holders_, jobs);
    }
    std::set<Id> committed;
    for (const auto& job : jobs) committed.insert(job.id);
    for (auto& job : callers) {
        job.only_callers = true;
        if (!committed.contains(job.id)) jobs.push_back(std::move(job));
    }
    std::ranges::sort(jobs, {}, [](const auto& job) { return std::tie(job.key, job.deferred); });
    return jobs;
}

void UniquePush::decode(const db::Result& rows, Jobs& jobs) const {
    for (std::size_t i = 0; i < rows.rows(); ++i) {
        const auto is = [&](std::size_t column) { return as_bool(rows.at(i, column)) == true; };
        auto id = query::decode_id(inserts_.id_format, rows.at(i, 0));
        auto key = as_text(rows.at(i, 1)).value_or("");
        if (key.empty()) continue; // matches the padding of the list
        if (!id || (key != keys_.front() && !entries_.contains(key)))
            throw Error(
                ErrorCode::schema,
                "the existing job has an invalid id, or spells its unique key differently: give the "
                "key column a type that compares exactly, such as varbinary on MySQL");
        const auto slot = static_cast<std::size_t>(as_integer(rows.at(i, 2)).value_or(0));
        jobs.push_back({std::move(*id), std::move(key), slot, is(3), is(4), false});
    }
}

// Afterwards, a job that is neither running nor gone cannot start before the commit. Returns false
// if a job has changed. All keys then wait for the next round, so that the jobs keep their order.
bool UniquePush::lock_waiting(db::Transaction& in, Jobs& jobs) {
    const bool by_row_lock = t_.uses(ClaimStrategy::row_lock) && !is_sqlite_;
    if (asks_broker_) find_claimed(in, jobs, by_row_lock);
    std::vector<ExistingJob*> wanted;
    for (auto& job : jobs) {
        if (job.only_callers || (!keeps_ && !job.running && !job.ending)) wanted.push_back(&job);
    }
    const auto missed_before = missed_.size();
    for (auto* job : fail_to_lock(in, wanted, by_row_lock)) {
        missed_.emplace(job->id, job->deferred);
        if (job->deferred || job->only_callers)
            job->gone = true;
        else
            job->running = true;
    }
    if (!by_row_lock) find_claimed(in, jobs, false);
    return missed_.size() == missed_before;
}

// Returns the jobs that it could not lock. With `skips`, it waits for no job that may be running.
std::vector<ExistingJob*> UniquePush::fail_to_lock(
    db::Transaction& in, const std::vector<ExistingJob*>& jobs, bool skips) const {
    if (jobs.empty()) return {};
    const std::array locks{
        sql::lock_waiting_job(t_, 0, skips), sql::lock_waiting_job(t_, 1, false),
        sql::lock_waiting_job(t_, 2, false)};
    std::vector<db::Call> calls;
    for (const auto* job : jobs)
        calls.push_back(query::bind(locks.at(job->slot), {.id = job->id, .key = job->key}));
    const auto results = in.run(calls);
    std::vector<ExistingJob*> failed;
    for (std::size_t i = 0; i < jobs.size(); ++i) {
        if (results[i].rows() == 0) failed.push_back(jobs[i]);
    }
    return failed;
}

// Marks the jobs that run under a lock. The caller's session cannot tell, because it may hold that
// lock itself, as when a handler pushes its own key.
void UniquePush::find_claimed(db::Transaction& in, Jobs& jobs, bool by_row_lock) {
    if (keeps_ || t_.uses(ClaimStrategy::lease)) return;
    // Such a worker claims without writing, and no file lock of this push lasts until the commit.
    const bool may_start = is_sqlite_ && transaction_.stays_open &&
                           (t_.uses(ClaimStrategy::row_lock) || !t_.has(Role::attempt));
    std::vector<ExistingJob*> holders;
    std::vector<Id> ids;
    for (auto& job : jobs) {
        if (job.deferred || job.running || job.only_callers) continue;
        job.running = may_start;
        holders.push_back(&job);
        ids.push_back(job.id);
    }
    if (holders.empty() || may_start) return;
    if (!guard_) guard_.emplace(database_, t_);
    const auto probe = [&](db::Transaction& by) {
        const auto found = guard_->unclaimed(by, ids, inserts_.clock.now());
        const std::set<Id> unclaimed(found.begin(), found.end());
        for (auto* job : holders) job->running = !unclaimed.contains(job->id);
        if (by_row_lock) {
            for (auto* job : fail_to_lock(by, holders, true)) job->running = true;
        }
        return asks_broker_ ? by.finish({}) : db::Results();
    };
    static_cast<void>(asks_broker_ ? database_.transact(probe) : probe(in));
}

// Returns the rows to insert. A replaced job is deleted instead of overwritten, so that no worker's
// ack can ever remove the new payload.
std::vector<Inserts::KeyedRow> UniquePush::apply_policy(db::Transaction& in, const Jobs& jobs) {
    for (const auto& job : jobs) {
        if (!job.gone) entries_.at(job.key).existing.push_back(&job);
    }
    std::vector<db::Call> changes;
    std::vector<Inserts::KeyedRow> rows;
    for (auto& [key, entry] : entries_) {
        const auto existing = std::exchange(entry.existing, {});
        if (entry.id) continue;
        int slot = 0;
        for (const auto* job : existing) {
            if (job->ending && job->deferred) {
                changes.push_back(query::bind(table_.jobs.set_aside, {.id = job->id}));
            } else if (job->ending || (job->running && !keeps_)) {
                slot = !job->ending && options_.on_conflict == OnConflict::replace ? 2 : 1;
            } else if (options_.on_conflict == OnConflict::replace) {
                changes.push_back(query::bind(table_.jobs.remove, {.id = job->id}));
                replaced_.push_back(job->id);
                entry.outcome = PushOutcome::replaced;
            } else {
                entry.id = job->id;
                entry.outcome = PushOutcome::duplicate;
            }
        }
        if (entry.id) continue;
        if (entry.outcome != PushOutcome::replaced)
            entry.outcome = slot > 0 ? PushOutcome::deferred : PushOutcome::inserted;
        rows.push_back({entry.index, key, slot});
    }
    if (!changes.empty()) in.run(changes);
    std::ranges::sort(rows, {}, &Inserts::KeyedRow::index);
    return rows;
}

// Leaves the keys whose slot is taken pending. Returns true if it has finished the transaction.
bool UniquePush::insert(
    db::Transaction& in, std::span<const Inserts::KeyedRow> rows, bool may_finish) try {
    // On MySQL a conflict fails its statement. The caller's transaction goes on after that, so it
    // must be known which inserts have succeeded.
    const bool one_by_one = is_mysql_ && transaction_.is_callers;
    auto row = rows.begin();
    for (std::size_t next = 0; next < rows.size();) {
        const auto chunk = inserts_.chunk(next, rows.size(), rows);
        for (std::size_t sent = 0; sent < chunk.calls.size();) {
            const auto calls =
                std::span(chunk.calls).subspan(sent, one_by_one ? 1 : chunk.calls.size());
            const bool is_last = next == rows.size() && sent + calls.size() == chunk.calls.size();
            for (const auto& result : may_finish&& is_last ? in.finish(calls) : in.run(calls)) {
                if (is_mysql_) {
                    for (auto& id : inserts_.ids(chunk.rows[sent], result))
                        entries_.at(row++->key).id = std::move(id);
                }
                for (std::size_t i = 0; !is_mysql_ && i < result.rows(); ++i)
                    entries_.at(as_text(result.at(i, 1)).value_or("")).id =
                        query::decode_id(inserts_.id_format, result.at(i, 0));
                ++sent;
            }
        }
    }
    return may_finish && !rows.empty();
} catch (const Error& error) {
    if (!transaction_.is_callers || !lost_race(error)) throw;
    return false;
}

} // namespace

UniqueTable UniqueTable::open(db::Kind kind, const TableSpec& table, const Read& read) {
    sql::ControlSql control(kind, table.name());
    const auto& dialect = control.dialect();
    const auto columns = read(dialect.catalog_columns(table).text());
    if (columns.rows() == 0) throw Error(ErrorCode::schema, "the table does not exist");
    const auto indexes = read(dialect.catalog_indexes(table).text());
    auto catalog =
        sql::read_catalog(columns.values, columns.columns, indexes.values, indexes.columns);
    if (!dialect.returns_rows()) { // elsewhere, ON CONFLICT rejects an index that is not unique
        const auto unique = read(dialect.catalog_unique_keys(table).text()).values;
        std::erase_if(catalog.indexes, [&](const sql::CatalogIndex& index) {
            return std::ranges::none_of(
                unique, [&](const Value& name) { return as_text(name) == index.name; });
        });
    }
    const sql::TableSql t{dialect, table, catalog};
    if (auto steps = sql::unique_key_ddl(t); !steps.empty() || !t.has(Role::unique_key)) {
        if (!t.has(Role::unique_key))
            steps.emplace_back("add unique_key to the table's description");
        throw Error(
            ErrorCode::schema,
            fmt::format(
                "unique jobs need two columns and a unique index: repeat \"rowq init\", "
                "or for a table of your own (partitioned by queue, if at all): {}",
                fmt::join(steps, "; ")));
    }
    const auto found = read(control.locate(sql::requests_table));
    if (as_bool(found.at(0, 1)) != true)
        throw Error(
            ErrorCode::schema,
            fmt::format(
                "a unique push reads the control table rowq_requests, which is missing or hidden from "
                "this user: grant access, or run \"{}\"",
                control::command_for("migrate", table.name())));
    control.set_schema(as_text(found.at(0, 0)).value_or(""));

    // The description tells whether a job is running. As in a subscription, it may add FIFO order.
    const auto registered = control::look_up_registration(kind, table.name(), read).registration;
    auto described = control::with_registered_key(table, registered);
    const auto wanted = control::registration_of(described);
    if (registered && *registered != wanted &&
        *registered != Registration{wanted.claim, wanted.lock_key})
        throw control::conflict_error(table.name(), *registered, wanted);
    if (!registered && !t.has(Role::locked_until) && catalog.find("locked_until") != nullptr &&
        table.find_named("locked_until") == nullptr)
        throw Error(
            ErrorCode::invalid_config,
            "the description omits the table's column locked_until, so a unique push would take a "
            "running job for a queued one: describe the table as its workers do");
    return {
        std::move(described),
        control,
        sql::UniqueJobSql(t),
        sql::UniqueWindowSql(control),
        catalog,
        sql::select_existing_jobs(t, control, std::array<std::string_view, 1>{})};
}

std::vector<PushResult> push_with_keys(
    db::Database& database, const UniqueTable& table, const PushTransaction& transaction,
    Inserts& inserts, std::span<const std::string> keys, const UniqueOptions& options) {
    inserts.catalog = &table.catalog;
    return UniquePush(database, table, transaction, inserts, keys, options).execute();
}

} // namespace rowq::detail
