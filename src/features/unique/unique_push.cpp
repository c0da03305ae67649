// A push reads the jobs of its keys, locks those that it replaces or relies on, and inserts. The
// unique index has the last word: a key that has changed meanwhile goes into another round.
#include "features/unique/unique_push.hpp"

#include "core/engine/preflight/registration_check.hpp"
#include "core/engine/preflight/topology.hpp"
#include "core/engine/publish/push_checks.hpp"
#include "core/foundation/base/value_conversions.hpp"
#include "core/storage/query/server_clock.hpp"
#include "features/unique/existing_jobs.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <mutex>

namespace rowq::detail::unique {

namespace {

constexpr int max_unique_rounds = 500;
// MySQL reports a lost race like the violation of any other unique index, which no retry resolves.
constexpr int max_duplicate_errors = 30;

class UniquePush {
public:
    UniquePush(
        db::Database& database, const UniqueTable& table, const PushTransaction& transaction,
        Inserts& inserts, std::span<const std::string> keys)
        : database_(database),
          table_(table),
          transaction_(transaction),
          inserts_(inserts),
          keys_(keys) {}

    [[nodiscard]] PushResults execute();

private:
    struct Entry {
        std::size_t index;         // of the job that represents the key
        std::optional<Id> id = {}; // set once the key is dealt with
        PushOutcome outcome = PushOutcome::inserted;
        bool row_keeps_result = false; // see PushEffects::Duplicate
    };
    using Jobs = ExistingJobs::Jobs;

    [[nodiscard]] std::optional<PushResult> try_single_insert();
    db::Results work(db::Transaction& in);
    [[nodiscard]] claim::Effects effects(db::Transaction& in) const;
    [[nodiscard]] std::vector<std::string_view> pending_keys() const;
    void observe_windows(db::Transaction& in);
    [[nodiscard]] bool expects_new_keys(db::Transaction& in) const;
    [[nodiscard]] std::vector<Inserts::KeyedRow> apply_policy(
        db::Transaction& in, const Jobs& jobs);
    bool insert(db::Transaction& in, std::span<const Inserts::KeyedRow> rows, bool may_finish);
    [[nodiscard]] bool writes_after_insert() const {
        return has_window_ || transaction_.effects != nullptr || !effects_on_existing_.empty();
    }
    [[nodiscard]] bool has_citus() const {
        return database_.kind() == db::Kind::postgres && database_.server().has_citus;
    }
    [[nodiscard]] bool lost_race(const Error& error) {
        return !can_.on_conflict && error.cause() == ErrorCause::duplicate &&
               ++lost_races_ < max_duplicate_errors;
    }

    db::Database& database_;
    const UniqueTable& table_;
    const PushTransaction& transaction_;
    Inserts& inserts_;
    std::span<const std::string> keys_;
    const PushOptions& options_ = inserts_.settings.front().options; // the same for all jobs
    const OnConflict policy_ = options_.on_conflict.value_or(OnConflict::keep);
    const std::chrono::microseconds window_ =
        options_.unique_window.value_or(std::chrono::microseconds(0));
    const sql::Capabilities can_ = inserts_.t.dialect.capabilities();
    const std::string& queue_ = inserts_.settings.front().queue;
    const bool keeps_ = policy_ == OnConflict::keep;
    const bool has_window_ = window_.count() > 0;
    std::map<std::string_view, Entry> entries_;
    std::optional<ExistingJobs> existing_;
    claim::Effects effects_on_existing_;
    int lost_races_ = 0;
};

PushResults UniquePush::execute() {
    preflight::Traits features;
    if (!keeps_) features.push_back(preflight::trait_of(table_.table.strategy()));
    if (policy_ == OnConflict::follow) features.push_back(preflight::trait::unique_follow);
    preflight::throw_errors(preflight::check_topology({.cluster = database_.cluster()}, features));

    if (const auto result = try_single_insert()) return {{result->id}, {result->outcome}};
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
    PushResults results;
    for (const auto& key : keys_) {
        const Entry& entry = entries_.at(key);
        const bool represents = entry.index == results.ids.size();
        results.ids.push_back(entry.id.value());
        results.outcomes.push_back(represents ? entry.outcome : PushOutcome::duplicate);
    }
    return results;
}

// The common case in one round trip; on MySQL, a duplicate takes a second. In the caller's
// REPEATABLE READ transaction, InnoDB would lock a gap of the index for sql::last_rank(). Citus
// refuses that subquery, so there a lookup comes first, and only a free key is inserted here.
std::optional<PushResult> UniquePush::try_single_insert() {
    if (keys_.size() > 1 || !keeps_ || writes_after_insert() ||
        (!can_.on_conflict && transaction_.is_callers))
        return {};
    const ExistingJobs existing(database_, table_, transaction_, inserts_, policy_);
    const std::array<std::string_view, 1> key{keys_.front()};
    auto find = query::bind(table_.find_one, {.queue = queue_});
    find.parameters[0] = keys_.front();
    std::size_t next = 0;
    const auto rank = has_citus() ? std::optional<std::int64_t>(0) : std::nullopt;
    auto chunk = inserts_.chunk(next, 1, std::array{Inserts::KeyedRow{0, keys_.front(), rank}});
    if (can_.on_conflict && !can_.single_writer) chunk.calls.push_back(find);
    db::Results results;
    Jobs jobs;
    try {
        transaction_.run([&](db::Transaction& in) {
            if (rank && in.run({&find, 1}).front().rows() > 0) return in.finish({});
            if (!can_.single_writer) return results = in.finish(chunk.calls);
            results = in.run(chunk.calls); // without a network, only a duplicate needs the lookup
            if (results.front().rows() == 0) results.push_back(in.run({&find, 1}).front());
            return in.finish({});
        });
        if (results.empty()) return {};
        if (!can_.on_conflict || results.front().rows() > 0)
            return PushResult{inserts_.ids(chunk.rows.front(), results.front()).front()};
        jobs = existing.decode(results[1], key);
    } catch (const Error& error) {
        // Above READ COMMITTED, PostgreSQL refuses a conflict with a job that is newer than the
        // snapshot. The session's savepoint has undone that failure.
        const bool is_newer = transaction_.survives_errors && existing.asks_broker() &&
                              error.cause() == ErrorCause::conflict;
        if (!is_newer && !lost_race(error)) throw;
        jobs = existing.decode(database_.read({&find, 1}).front(), key);
    }
    std::erase_if(jobs, [&](const ExistingJob& job) {
        return job.ending || job.has_other_kind ||
               (job.marker.expires_at && job.marker.is_overdue(query::database_time(database_)));
    });
    if (jobs.empty()) return {};
    return PushResult{
        std::ranges::max(jobs, {}, &ExistingJob::deferred).id, PushOutcome::duplicate};
}

db::Results UniquePush::work(db::Transaction& in) {
    entries_.clear();
    effects_on_existing_.clear();
    auto& existing = existing_.emplace(database_, table_, transaction_, inserts_, policy_);
    for (std::size_t i = 0; i < keys_.size(); ++i) {
        auto& entry = entries_.try_emplace(keys_[i], Entry{i}).first->second;
        if (policy_ == OnConflict::replace) entry.index = i;
    }
    if (can_.single_writer) in.run(std::array{query::bind(table_.jobs.take_write_lock, {})});
    if (has_window_) observe_windows(in);
    for (int round = 0; !pending_keys().empty(); ++round) {
        if (round == max_unique_rounds)
            throw Error(
                ErrorCode::database,
                "the jobs of a unique key keep changing, or a trigger or policy hides them: repeat "
                "the transaction",
                {.retryable = true, .cause = ErrorCause::conflict});
        using enum ExistingJobs::Search;
        auto jobs = round == 0 && expects_new_keys(in)
                        ? Jobs()
                        : existing.find(in, pending_keys(), round == 0 ? first : complete);
        // All keys wait for the next round, so that the jobs keep their order.
        if (!existing.lock(in, jobs)) continue;
        const auto rows = apply_policy(in, jobs);
        // On MySQL, an insert that succeeds has inserted all its rows.
        if (insert(
                in, rows,
                !can_.on_conflict && !writes_after_insert() &&
                    rows.size() == pending_keys().size()))
            return {};
    }
    std::vector<db::Call> windows;
    const auto now = has_window_ ? existing.database_time(in) : Timestamp();
    const std::int64_t end = (now + window_).time_since_epoch().count();
    for (const auto& [key, entry] : entries_) {
        if (has_window_ && entry.outcome != PushOutcome::duplicate)
            windows.push_back(db::make_call(
                table_.windows.open,
                {queue_, std::string(key), rowq::to_string(entry.id.value()), end}));
    }
    return in.finish(claim::effect_calls(effects(in), std::move(windows)));
}

claim::Effects UniquePush::effects(db::Transaction& in) const {
    auto all = effects_on_existing_;
    if (transaction_.effects == nullptr) return all;
    std::vector<PushEffects::Job> inserted;
    std::vector<PushEffects::Duplicate> kept;
    for (const auto& [key, entry] : entries_) {
        if (entry.outcome == PushOutcome::duplicate)
            kept.push_back({entry.id.value(), entry.row_keeps_result});
        else
            inserted.push_back({entry.index, entry.id.value()});
    }
    std::ranges::sort(inserted, {}, &PushEffects::Job::index);
    transaction_.effects->check_duplicates(in, kept);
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
    const auto now = existing_->database_time(in);
    std::size_t position = entries_.size();
    for (auto& [key, entry] : entries_) {
        const auto& window = results[position++];
        if (as_integer(window.at(0, 1)) <= now.time_since_epoch().count()) continue;
        const auto text = as_text(window.at(0, 0)).value_or("");
        const auto number = parse_number<std::int64_t>(text);
        entry.id = number && std::to_string(*number) == text ? Id(*number) : Id(text);
        entry.outcome = PushOutcome::duplicate;
    }
}

// On MySQL, looking a batch's keys up costs half as much as inserting it. While no job is deferred,
// the insert itself fails for any key that is taken, and the next try looks them up.
bool UniquePush::expects_new_keys(db::Transaction& in) const {
    if (can_.on_conflict || !keeps_ || transaction_.is_callers || keys_.size() == 1 ||
        lost_races_ > 0 || *table_.had_duplicates)
        return false;
    const std::array find{query::bind(table_.jobs.any_deferred, {.queue = queue_})};
    return in.run(find).front().rows() == 0;
}

// Returns the rows to insert. A replaced job is deleted instead of overwritten, so that no worker's
// ack can ever remove the new payload.
std::vector<Inserts::KeyedRow> UniquePush::apply_policy(db::Transaction& in, const Jobs& jobs) {
    std::vector<db::Call> changes;
    std::vector<Inserts::KeyedRow> rows;
    std::map<lifecycle::Event, std::vector<transition::StoredJob>> changed;
    const auto group = options_.job_group.value_or("");
    auto next = jobs.begin(); // sorted like the entries
    for (auto& [key, entry] : entries_) {
        const auto first = next;
        while (next != jobs.end() && next->key == key) ++next;
        if (entry.id) continue;
        const auto decision = decide_conflict(policy_, {first, next});
        if (decision.obstacle != nullptr)
            throw Error(
                ErrorCode::invalid_config,
                fmt::format(
                    "the job would have to wait for its unique key, but job {} of another kind is "
                    "waiting for it already, and only one can: put the kind into the key",
                    rowq::to_string(decision.obstacle->id)));
        for (const auto* job : decision.set_aside)
            changes.push_back(query::bind(table_.jobs.set_aside, {.id = job->id}));
        for (const auto* job : decision.replaced) {
            changes.push_back(query::bind(table_.jobs.remove, {.id = job->id}));
            // The event has the same effects in all queued states.
            changed[lifecycle::replacement_of(job->marker, group)].push_back(
                {job->id, lifecycle::State::due, queue_, job->marker, job->marker.has_parents});
            entry.outcome = PushOutcome::replaced;
        }
        if (const auto* kept = decision.kept) {
            if (!keeps_ && kept->marker.expires_at && !options_.expires)
                changed[lifecycle::Event::absorb].push_back(
                    {kept->id, lifecycle::State::deferred, queue_, kept->marker});
            entry.id = kept->id;
            entry.row_keeps_result = kept->marker.keep_result.has_value();
            entry.outcome = PushOutcome::duplicate;
            continue;
        }
        if (entry.outcome != PushOutcome::replaced)
            entry.outcome = decision.rank > 0 ? PushOutcome::deferred : PushOutcome::inserted;
        rows.push_back({entry.index, key, decision.rank});
    }
    const auto inspect = [&](const sql::Statement& select) {
        const std::array calls{query::bind(select, {})};
        return existing_->read_latest(in, calls).front();
    };
    for (const auto& [event, its_jobs] : changed)
        std::ranges::move(
            transaction_.transition_effects(event, its_jobs, inspect),
            std::back_inserter(effects_on_existing_));
    if (!changes.empty()) in.run(changes);
    std::ranges::sort(rows, {}, &Inserts::KeyedRow::index);
    return rows;
}

// Leaves the keys whose rank is taken pending. Returns true if it has finished the transaction.
bool UniquePush::insert(
    db::Transaction& in, std::span<const Inserts::KeyedRow> rows, bool may_finish) try {
    // On MySQL a conflict fails its statement. The caller's transaction goes on after that, so it
    // must be known which inserts have succeeded.
    const bool one_by_one = !can_.on_conflict && transaction_.is_callers;
    auto row = rows.begin();
    for (std::size_t next = 0; next < rows.size();) {
        const auto chunk = inserts_.chunk(next, rows.size(), rows);
        for (std::size_t sent = 0; sent < chunk.calls.size();) {
            const auto calls =
                std::span(chunk.calls).subspan(sent, one_by_one ? 1 : chunk.calls.size());
            const bool is_last = next == rows.size() && sent + calls.size() == chunk.calls.size();
            for (const auto& result : may_finish&& is_last ? in.finish(calls) : in.run(calls)) {
                if (!can_.on_conflict) {
                    for (auto& id : inserts_.ids(chunk.rows[sent], result))
                        entries_.at(row++->key).id = std::move(id);
                }
                for (std::size_t i = 0; can_.on_conflict && i < result.rows(); ++i)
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

UniqueTable UniqueTable::open(
    db::Kind kind, const TableSpec& table, const Read& read, SelectSteps select_steps) {
    sql::ControlSql control(kind, table.name());
    const auto& dialect = control.dialect();
    const auto columns = read(dialect.catalog_columns(table).text());
    if (columns.rows() == 0) throw Error(ErrorCode::schema, "the table does not exist");
    const auto indexes = read(dialect.catalog_indexes(table).text());
    auto catalog =
        sql::read_catalog(columns.values, columns.columns, indexes.values, indexes.columns);
    // ON CONFLICT rejects an index that is not unique.
    if (!dialect.capabilities().on_conflict) {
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
    const auto may_read = [&](std::string_view control_table) {
        return preflight::locate(control, table.name(), control_table, read) ==
               preflight::TableAccess::readable;
    };
    if (!may_read(sql::cancel_requests_table))
        throw Error(
            ErrorCode::schema,
            fmt::format(
                "a unique push reads the control table rowq_cancel_requests, which is missing or hidden from "
                "this user: grant access, or run \"{}\"",
                preflight::command_for("migrate", table.name())));

    // The description tells whether a job is running. As in a subscription, it may add FIFO order.
    const auto registered =
        preflight::look_up_registration(control, table.name(), read).registration;
    auto described = preflight::with_registered_key(table, registered);
    const auto wanted = preflight::registration_of(described);
    if (registered && *registered != wanted &&
        *registered != Registration{wanted.claim, wanted.lock_key})
        throw preflight::conflict_error(table.name(), *registered, wanted);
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
        sql::select_existing_jobs(t, control, std::array<std::string_view, 1>{}),
        may_read(sql::promises_table) ? select_steps : nullptr};
}

namespace {

class Pusher final : public KeyedPusher {
public:
    Pusher(TableSpec table, SelectSteps select_steps)
        : described_(std::move(table)), select_steps_(select_steps) {}

    void check(const PushPlan& plan, std::size_t jobs) const override {
        require(
            plan.unique_keys.size() == jobs && plan.options.size() == 1,
            "unique jobs that are pushed together must each have a key, and the same type and other "
            "options: push the others separately, in one transaction if they must commit together");
        for (const auto& key : plan.unique_keys)
            require(
                !key.empty() && key.size() <= sql::max_unique_key_bytes && is_text_id(key),
                "a unique key must be 1 to 255 bytes of UTF-8 without zero bytes; hash a longer one");
        const auto& options = plan.options.front();
        const auto window = options.unique_window.value_or(std::chrono::microseconds(0));
        require(
            window.count() >= 0 && window <= max_push_delay,
            "the window of a unique key must be between 0 and 100 years");
        require(
            window.count() == 0 ||
                options.on_conflict.value_or(OnConflict::keep) == OnConflict::keep,
            "a window drops jobs, which replace and follow never do: use the conflict policy keep");
    }

    PushResults push(
        db::Database& database, const PushTransaction& transaction, Inserts& inserts,
        std::span<const std::string> keys) override {
        const auto& table = open(database.kind(), transaction);
        inserts.catalog = &table.catalog;
        return UniquePush(database, table, transaction, inserts, keys).execute();
    }

private:
    static void require(bool condition, std::string_view rule) {
        if (!condition) throw Error(ErrorCode::invalid_config, rule);
    }

    // Reads without the mutex, so concurrent first pushes may each inspect the table.
    const UniqueTable& open(db::Kind kind, const PushTransaction& transaction) {
        std::unique_lock lock(mutex_);
        if (table_) return *table_;
        lock.unlock();
        transaction.inspect([&](const auto& read) {
            auto opened = UniqueTable::open(kind, described_, read, select_steps_);
            lock.lock();
            if (!table_) table_.emplace(std::move(opened));
        });
        return table_.value();
    }

    const TableSpec described_;
    const SelectSteps select_steps_;
    std::mutex mutex_;
    std::optional<UniqueTable> table_; // set once, by the first push
};

} // namespace

std::unique_ptr<KeyedPusher> make_pusher(TableSpec table, SelectSteps select_steps) {
    return std::make_unique<Pusher>(std::move(table), select_steps);
}

} // namespace rowq::detail::unique
