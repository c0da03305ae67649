#include "workflow/store.hpp"

#include "base/backoff.hpp"
#include "base/json_object.hpp"
#include "base/value_conversions.hpp"
#include "claim/file_lock/file_lock_claims.hpp"
#include "claim/open_queue.hpp"
#include "control/registration.hpp"
#include "db/conflict_retry.hpp"

#include <rowq/broker.hpp>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <algorithm>

namespace rowq::detail::workflow {

using sql::WorkflowSql;

constexpr std::chrono::milliseconds lock_timeout{500};

std::string StepName::text() const {
    return fmt::format("{}:{}{}:{}", stamp, static_cast<char>(type), occurrence, name);
}

std::optional<StepName> StepName::parse(std::string_view text) {
    const auto first = text.find(':'), second = text.find(':', first + 2);
    if (first == std::string_view::npos || second == std::string_view::npos) return std::nullopt;
    const auto count = parse_number<std::size_t>(text.substr(first + 2, second - first - 2));
    if (!count) return std::nullopt;
    return StepName{
        std::string(text.substr(0, first)), static_cast<Type>(text[first + 1]), *count,
        std::string(text.substr(second + 1))};
}

std::string Marker::added_to(std::string_view headers) const {
    JsonMembers fields;
    if (keep_result) fields.push_back({"keep_ms", std::to_string(keep_result->count())});
    if (has_parents) fields.push_back({"after", "true"});
    if (!group.empty()) fields.push_back({"group", quote_json(group)});
    auto members = split_json_object(headers).value_or(JsonMembers());
    std::erase_if(members, [](const JsonMember& one) { return one.name == header; });
    members.push_back({std::string(header), join_json_object(fields)});
    return join_json_object(members);
}

std::optional<Marker> Marker::take_from(std::string& headers) {
    if (headers.find(header) == std::string::npos) return std::nullopt;
    auto members = split_json_object(headers).value_or(JsonMembers());
    const auto found = std::ranges::find(members, header, &JsonMember::name);
    if (found == members.end()) return std::nullopt;
    Marker marker;
    for (const auto& field : split_json_object(found->json).value_or(JsonMembers())) {
        if (field.name == "after") marker.has_parents = true;
        if (field.name == "group") marker.group = as_text(column_value(field)).value_or("");
        if (field.name == "keep_ms")
            marker.keep_result = std::clamp<std::chrono::milliseconds>(
                std::chrono::milliseconds(parse_number<std::int64_t>(field.json).value_or(0)), {},
                max_duration);
    }
    if (!is_text_id(marker.group)) marker.group.clear();
    members.erase(found);
    headers = join_json_object(members);
    return marker;
}

Store::Store(
    std::weak_ptr<db::Database> database, std::shared_ptr<const Clock> clock,
    std::weak_ptr<notify::Notifier> notifier, TableSpec table)
    : database_(std::move(database)),
      clock_(std::move(clock)),
      notifier_(std::move(notifier)),
      described_(std::move(table)) {}

Store::Store(Broker& broker, TableSpec table)
    : Store(database_of(broker), clock_of(broker), notifier_of(broker), std::move(table)) {}

std::shared_ptr<db::Database> Store::database() const {
    process_.check("workflow");
    if (auto open = database_.lock()) return open;
    reject("the broker was destroyed: keep it alive for longer", ErrorCode::closed);
}

// Reads without the mutex, so concurrent first calls may each inspect the table.
const WorkflowSql& Store::statements(const Read& read_with) {
    if (const auto* opened = opened_.load()) return *opened;
    const auto fetch = [&](const std::string& text) {
        return read_with ? read_with(text) : read(text);
    };
    constexpr std::string_view features = "results, dependencies and steps";
    if (described_.sharded())
        reject(fmt::format(
            "{} are not supported on a table with shards: keep such jobs in a table that is not "
            "distributed",
            features));
    sql::ControlSql control(database()->kind(), described_.name());
    const auto found = fetch(control.locate(sql::waits_table));
    if (as_bool(found.at(0, 1)) != true)
        reject(
            fmt::format(
                "{} need the control tables {} and {}, which are missing or hidden from this user: "
                "run \"{}\", or grant access",
                features, sql::promises_table, sql::waits_table,
                control::command_for("migrate", described_.name())),
            ErrorCode::schema);
    control.set_schema(as_text(found.at(0, 0)).value_or(""));
    const auto columns = fetch(control.dialect().catalog_columns(described_).text());
    auto catalog = sql::read_catalog(columns.values, columns.columns, {}, 0);
    if (catalog.columns.empty()) reject("the table does not exist", ErrorCode::schema);
    auto table = described_;
    table.match_columns(catalog);
    for (const auto& column : table.columns()) {
        if (is_time(column.role) && catalog.find(column.name) == nullptr)
            reject(fmt::format("the table has no column \"{}\"", column.name), ErrorCode::schema);
    }
    claim::apply_time_precision(control.dialect(), catalog, table);
    const auto probe = sql::select_if_ids_are_reused(control.dialect(), table, catalog);
    auto built = std::make_unique<const WorkflowSql>(control, std::move(table), std::move(catalog));
    if (!probe.empty() && fetch(probe).rows() > 0)
        reject(
            fmt::format(
                "{} refer to jobs by id, but SQLite reuses this table's ids: declare the id as "
                "INTEGER PRIMARY KEY AUTOINCREMENT",
                features),
            ErrorCode::schema);
    const std::lock_guard lock(mutex_);
    if (!statements_) statements_ = std::move(built);
    return *(opened_ = statements_.get());
}

std::int64_t Store::next_ticket() const {
    static std::atomic<std::int64_t> last = 0;
    const std::int64_t wanted = std::min(now(), parked_time).time_since_epoch().count() * 1'000 +
                                static_cast<std::int64_t>(random_jitter() * 1'000);
    auto seen = last.load();
    while (!last.compare_exchange_weak(seen, std::max(wanted, seen + 1))) {
    }
    return std::max(wanted, seen + 1);
}

void Store::reject(std::string_view text, ErrorCode code) const {
    throw Error(code, text).at(described_.name(), "");
}

void Store::check_name(std::string_view what, std::string_view name) const {
    if (name.empty() || name.size() > max_name_bytes || !is_text_id(name))
        reject(fmt::format(
            "the name of {} must be 1 to {} bytes of UTF-8 without zero bytes", what,
            max_name_bytes));
}

void Store::check_duration(std::string_view what, std::chrono::milliseconds duration) const {
    if (duration.count() < 0 || duration > max_duration)
        reject(fmt::format("{} must be between 0 and 100 years", what));
}

void Store::require_parking() {
    if (!sql::can_park(statements().table()))
        reject("a job can wait only if the table has a due_at column that can store the year 2200, "
               "which MySQL's timestamp and 32-bit integers cannot: add one, or widen its type");
}

void Store::reject_unknown(std::string_view scope) const {
    const auto subject = printable(scope::subject(scope));
    reject(
        scope.starts_with(scope::group)
            ? fmt::format(
                  "there is no job group \"{}\", or it has expired: push a member or open it first",
                  subject)
            : fmt::format(
                  "no result is kept for job {}: it does not exist, was pushed without keep_result "
                  "(--result), or its result has expired",
                  subject),
        ErrorCode::not_found);
}

std::string Store::key_of(const Id& job) {
    constexpr std::size_t max_bytes = 255;
    auto key = rowq::to_string(query::canonical_id(statements().table(), job).value_or(job));
    if (key.size() > max_bytes || !is_text_id(key))
        reject("results, dependencies and steps need job ids of at most 255 bytes of UTF-8");
    return key;
}

Id Store::id_of(const std::string& key) {
    return query::canonical_id(statements().table(), key).value_or(key);
}

claim::Effect Store::bound(const sql::Statement& statement, query::Inputs inputs) const {
    inputs.now = now();
    return {statement.query(), query::bind(statement, inputs).parameters};
}

db::Result Store::read(const sql::Statement& statement) {
    const std::array calls{query::bind(statement, {.now = now()})};
    return std::move(database()->read(calls, {.grows_pool = true}).front());
}

db::Result Store::read_briefly(const sql::Statement& statement) {
    const std::array calls{query::bind(statement, {})};
    return std::move(database()->read(calls, {.lock = lock_timeout}).front());
}

db::Result Store::read(db::Transaction& in, const sql::Statement& statement) const {
    return query::run_in(in)(query::bind(statement, {.now = now()}));
}

db::Results Store::write(const Effects& changes) {
    const auto open = database();
    const auto calls = claim::effect_calls(changes);
    return db::retry_on_conflict(*open, [&] { return open->write(calls, {.grows_pool = true}); });
}

void Store::transact_briefly(const db::Database::Work& work) {
    const auto open = database();
    auto limits = open->lock_limits(lock_timeout);
    limits.grows_pool = true;
    db::retry_on_conflict(*open, [&] { return open->transact(work, limits); });
}

JobRows Store::jobs(const Names& keys, std::string_view dead_letter_table) {
    std::vector<Id> ids;
    for (const auto& key : keys) {
        if (auto id = query::canonical_id(statements().table(), key)) ids.push_back(std::move(*id));
    }
    JobRows found;
    for_each_page(ids, [&](auto page) {
        found.merge(read_jobs(read(statements().select_jobs(page, {}, dead_letter_table))));
    });
    return found;
}

JobRows Store::read_jobs(const db::Result& rows) {
    const auto id_format = statements().table().statement("");
    JobRows found;
    for (std::size_t i = 0; i < rows.rows(); ++i) {
        const auto text = [&](std::size_t column) {
            return as_text(rows.at(i, column)).value_or("");
        };
        const auto id = query::decode_id(id_format, rows.at(i, 0));
        if (!id) continue;
        const auto state = static_cast<JobState>(as_integer(rows.at(i, 1)).value_or(0));
        const auto due_at = id_format.due_at_encoding.decode(rows.at(i, 3)).value_or(Timestamp());
        const bool parked = due_at >= parked_time && due_at <= parked_time_end;
        found[rowq::to_string(*id)] = {
            *id,
            state,
            text(2),
            parked,
            parked && due_at >= sql::doomed_time && state == JobState::dead,
            text(4).empty() ? "" : fmt::format("{:x}", claim::lock_number({text(4)})),
            text(5),
            text(6)};
    }
    return found;
}

bool Store::sees_all_jobs() {
    const auto select = statements().control().dialect().row_security(described_);
    return !select || read(*select).rows() == 0;
}

std::map<std::string, std::vector<Wait>> Store::active_waits(const Names& jobs) {
    std::map<std::string, std::vector<Wait>> found;
    for_each_page(jobs, [&](auto page) {
        for (const auto& wait : WorkflowSql::read_waits(read(statements().waits_of(page, true))))
            found[wait.job].push_back(wait);
    });
    return found;
}

std::vector<Promise> Store::stored(const Names& scopes, bool with_values) {
    std::vector<Promise> found;
    for_each_page(scopes, [&](auto page) {
        auto some =
            WorkflowSql::read_promises(read(statements().select_promises(page, with_values)));
        std::ranges::move(some, std::back_inserter(found));
    });
    return found;
}

// Empty if the promise agrees with the job's row, which is null if there is none.
std::optional<Promise> Store::corrected(const Promise& promise, const JobRow* row) {
    Promise wanted = promise;
    if (row != nullptr && !is_finished(row->state)) {
        // A dead letter looks unfinished, and so does a dead job if the description omits its mark.
        const bool may_be_dead =
            promise.dead_letter.empty()
                ? !described_.has_dead_state() && promise.state != ResultState::deleted
                : row->queue == promise.dead_letter;
        if (promise.state == ResultState::pending || may_be_dead) return std::nullopt;
        wanted.state = ResultState::pending;
        wanted.value.reset();
    } else if (promise.state != ResultState::pending) {
        return std::nullopt;
    } else if (row == nullptr) {
        wanted.state = ResultState::deleted;
        wanted.value = "its row was deleted, or a worker that keeps no results has finished it";
    } else {
        wanted.state = row->error == cancelled_message ? ResultState::cancelled
                       : row->state == JobState::done  ? ResultState::done
                                                       : ResultState::dead;
        if (wanted.state != ResultState::done) wanted.value = row->error;
    }
    wanted.changed_at = now();
    wanted.check_at = wanted.changed_at + wanted.keep;
    return wanted;
}

// A settlement may commit between the reading of a promise and that of the row. So a difference
// counts only if the promise is still the same afterwards.
bool Store::reconcile(std::span<Promise> promises, bool with_values) {
    std::map<std::string, Promise*> open;
    Names keys, differing;
    for (auto& one : promises) {
        if (!one.scope.starts_with(scope::job) || one.state == ResultState::done ||
            one.state == ResultState::dropped)
            continue;
        open[one.scope] = &one;
        keys.push_back(scope::subject(one.scope));
    }
    const auto rows = jobs(keys);
    Promises corrections;
    for (const auto& [name, promise] : open) {
        const auto row = rows.find(scope::subject(name));
        if (auto wanted = corrected(*promise, row == rows.end() ? nullptr : &row->second))
            corrections[differing.emplace_back(name)] = std::move(*wanted);
    }
    bool changed = false;
    std::optional<bool> sees_all;
    Effects changes;
    for (auto& current : stored(differing, with_values)) {
        Promise& promise = *open.at(current.scope);
        const Promise& wanted = corrections.at(current.scope);
        if (current.state != promise.state) {
            promise = std::move(current);
            changed = true;
            continue;
        }
        if (wanted.state == ResultState::deleted && !sees_all) sees_all = sees_all_jobs();
        if (wanted.state == ResultState::deleted && sees_all == false) continue;
        changes.push_back(bound(statements().change_state(wanted, promise.state)));
        promise = wanted;
    }
    // The caller has its answer even if this fails, as it does for a user who may only read.
    static_cast<void>(db::capture_error([&] {
        for_each_page(changes, [&](auto page) {
            transact_briefly([&](db::Transaction& in) {
                auto results = in.finish(claim::effect_calls(page));
                for (const auto& result : results) changed |= result.affected > 0;
                return results;
            });
        });
        return db::Results();
    }));
    return changed;
}

Promises Store::promises(const Names& scopes, bool with_values) {
    const std::set distinct(scopes.begin(), scopes.end());
    auto found = stored({distinct.begin(), distinct.end()}, with_values);
    reconcile(found, with_values);
    Promises by_scope;
    for (auto& one : found) {
        auto& entry = by_scope[one.scope];
        entry = std::move(one);
    }
    return by_scope;
}

// Returns a pending member, or else a failed one, or nothing. Members update no shared counter, which
// would serialise them. A sample is enough, unless it turns out to be out of date.
std::optional<Promise> Store::member_in_the_way(const std::string& group) {
    using enum ResultState;
    constexpr std::array states{pending, dead, cancelled, dropped, deleted};
    for (std::size_t limit = 4;; limit = page_size) {
        auto sample =
            WorkflowSql::read_promises(read(statements().sample_members(group, states, limit)));
        if (sample.empty()) return std::nullopt;
        const auto as_stored = std::ranges::min(sample, {}, &Promise::state);
        const bool changed = reconcile(sample);
        const auto found = std::ranges::find(sample, pending, &Promise::state);
        if (found != sample.end()) return *found;
        if (!changed) return as_stored;
    }
}

sql::Statement Store::select_revivable_members(const std::string& group) {
    return statements().sample_members(
        group, std::array{ResultState::dead, ResultState::cancelled}, INT32_MAX);
}

// A push locks the group's row before it looks for a pending member. So if the row is free now, each
// push that found one has ended, and a later one finds none.
bool Store::confirm_complete(const std::string& group) {
    const auto lock = statements().select_promises(
        Names{scope::of(scope::group, group)}, false, WorkflowSql::Lock::exclusive_or_skip);
    if (read(lock).rows() == 0) return false;
    auto members = WorkflowSql::read_promises(read(select_revivable_members(group)));
    reconcile(members);
    if (auto other = member_in_the_way(group)) members.push_back(std::move(*other));
    return std::ranges::count(members, ResultState::pending, &Promise::state) == 0;
}

Promises Store::outcomes(const Names& scopes) {
    auto found = promises(scopes);
    for (auto& [name, group] : found) {
        if (!name.starts_with(scope::group) || group.state == ResultState::pending) continue;
        const auto member = member_in_the_way(scope::subject(name));
        if (member && member->state == ResultState::pending) {
            group.state = ResultState::pending;
        } else if (member && group.state == ResultState::done) {
            group.state = ResultState::dead;
            group.value = fmt::format(
                "its member {} is {}", scope::subject(member->scope),
                rowq::to_string(member->state));
        }
    }
    return found;
}

JobResult Store::result_of(const Promise& promise) {
    JobResult result{id_of(scope::subject(promise.scope)), promise.state};
    if (promise.state == ResultState::pending) return result;
    result.ended_at = promise.changed_at;
    if (promise.state == ResultState::done)
        result.value = promise.value;
    else
        result.error = promise.value.value_or("");
    return result;
}

std::vector<JobResult> Store::results(const Names& scopes) {
    const auto found = promises(scopes, true);
    std::vector<JobResult> all;
    for (const auto& one : scopes) {
        if (!found.contains(one)) reject_unknown(one);
        all.push_back(result_of(found.at(one)));
    }
    return all;
}

std::vector<JobResult> Store::group_results(const std::string& name) {
    auto members = WorkflowSql::read_promises(read(statements().select_members(name, true)));
    if (members.empty()) static_cast<void>(group(name));
    reconcile(members, true);
    std::ranges::sort(members, {}, &Promise::ordinal);
    std::vector<JobResult> all;
    for (auto& member : members) all.push_back(result_of(std::exchange(member, {})));
    return all;
}

GroupStatus Store::group(const std::string& name) {
    using enum ResultState;
    const auto key = scope::of(scope::group, name);
    const auto own = stored({key}, false);
    if (own.empty() || own.front().state == deleted) reject_unknown(key);
    // Counts the members that operators have ended or revived: all, unless the group is large.
    auto sample = WorkflowSql::read_promises(
        read(statements().sample_members(name, std::array{pending, dead, cancelled}, page_size)));
    if (reconcile(sample)) static_cast<void>(member_in_the_way(name));
    GroupStatus found{name, own.front().state != pending, own.front().state == cancelled};
    const auto counts = read(statements().count_members(name));
    for (std::size_t i = 0; i < counts.rows(); ++i) {
        const auto state = static_cast<ResultState>(as_integer(counts.at(i, 0)).value_or(0));
        (state == pending ? found.pending
         : state == done  ? found.done
                          : found.failed) += as_integer(counts.at(i, 1)).value_or(0);
    }
    return found;
}

// A push holds a shared lock on the group's row, which keeps the group from being closed meanwhile.
claim::Effect Store::open_group(const std::string& name) {
    const auto& add = statements().add_promises;
    if (database()->cluster().several_writers())
        reject(
            "job groups rely on row locks, which the nodes of this cluster do not share: send all "
            "writes to one node, and add single_writer=true to the URL");
    return insert(
        add, Promise{
                 .scope = scope::of(scope::group, name),
                 .changed_at = now(),
                 .keep = default_keep_result,
                 .check_at = now() + default_keep_result,
                 .ordinal = next_ticket()});
}

Effects Store::close_group(const std::string& name, ResultState state) {
    const Promise closed{
        .scope = scope::of(scope::group, name),
        .state = state,
        .changed_at = now(),
        .check_at = now() + default_keep_result};
    Effects changes{bound(statements().change_state(closed, ResultState::pending))};
    if (state != ResultState::done)
        changes.push_back(bound(statements().change_state(closed, ResultState::done)));
    return changes;
}

void Store::wake(const std::string& queue) const {
    wake_process(described_.name(), queue);
    if (const auto notifier = notifier_.lock()) notifier->schedule(described_.name(), queue);
}

} // namespace rowq::detail::workflow
