#include "features/workflow/store.hpp"

#include "core/engine/claim/open_queue.hpp"
#include "core/engine/preflight/registration.hpp"
#include "core/foundation/base/backoff.hpp"
#include "core/foundation/base/json_object.hpp"
#include "core/foundation/base/value_conversions.hpp"
#include "core/storage/db/conflict_retry.hpp"
#include "core/storage/query/server_clock.hpp"
#include "core/storage/sql/schema/column_types.hpp"
#include "features/control/schema.hpp"
#include "features/control/shared_state.hpp"
#include "features/workflow/sql/jobs.hpp"
#include "features/workflow/sql/promises.hpp"
#include "features/workflow/sql/steps.hpp"
#include "features/workflow/wakeups.hpp"

#include <rowq/broker.hpp>

#include <fmt/format.h>

#include <algorithm>

namespace rowq::detail::workflow {

using sql::WorkflowSql;

constexpr std::chrono::milliseconds lock_timeout{500};

std::string too_large(std::string_view what, std::size_t bytes) {
    return fmt::format(
        "{} has {} bytes, but the limit is {}: store it elsewhere, and use a reference to it", what,
        bytes, max_value_bytes);
}

// Without a database, the store refuses every call, so its time does not matter.
static runtime::Timeline timeline_of(const std::weak_ptr<db::Database>& database) {
    const auto open = database.lock();
    return open ? open->timeline() : runtime::Timeline::real();
}

Store::Store(
    std::weak_ptr<db::Database> database, std::shared_ptr<const Clock> clock,
    std::weak_ptr<notify::Notifier> notifier, TableSpec table,
    std::shared_ptr<const Clock> broker_clock)
    : database_(std::move(database)),
      timeline_(timeline_of(database_)),
      // A TestBroker plans all its stops by one clock.
      clock_(broker_clock && timeline_.is_simulated() ? broker_clock : std::move(clock)),
      broker_clock_(broker_clock ? broker_clock : clock_),
      notifier_(std::move(notifier)),
      described_(std::move(table)) {}

Store::Store(Broker& broker, TableSpec table)
    : Store(
          database_of(broker), query::estimated_clock(*database_of(broker).lock()),
          notifier_of(broker), std::move(table), clock_of(broker)) {}

void Store::confirm_time(const Read& read_with) const {
    const auto open = database();
    if (clock_ == open->server_time()) query::database_time(*open, read_with);
}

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
    constexpr std::string_view features = "results, dependencies, steps and deadlines";
    sql::ControlSql control(database()->kind(), described_.name());
    if (preflight::locate(control, described_.name(), sql::wakeups_table, fetch) !=
        control::TableAccess::readable)
        reject(
            fmt::format(
                "{} need the control tables {}, {} and {}, which are missing or hidden from this "
                "user: run \"{}\", or grant access",
                features, sql::promises_table, sql::waits_table, sql::wakeups_table,
                preflight::command_for("migrate", described_.name())),
            ErrorCode::schema);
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

std::int64_t Store::next_serial() const {
    static std::atomic<std::int64_t> last = 0;
    const std::int64_t wanted =
        std::min<std::int64_t>(now().time_since_epoch().count(), INT64_MAX / 1'024) * 1'000 +
        static_cast<std::int64_t>(runtime::Timeline::real().jitter() * 1'000);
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

void Store::check_duration(std::string_view what, Duration duration) const {
    if (duration.count() < 0 || duration > max_duration)
        reject(fmt::format("{} must be between 0 and 100 years", what));
}

void Store::require_waiting() {
    if (!sql::can_wait(statements().table()))
        reject(fmt::format(
            "a job can wait only if the table has {}: add one, or widen its type",
            lifecycle::wait_mark_requirement));
}

void Store::check_value(std::string_view what, std::string_view value) const {
    if (value.size() > max_value_bytes) reject(too_large(what, value.size()));
}

bool Store::supports_steps() {
    const auto& t = statements().table();
    const auto* id = t.find(Role::id);
    return id != nullptr && (t.has(Role::created_at) || sql::is_filled_by_database(*id) ||
                             sql::has_uuid_type(*id) || t.table.id_format());
}

void Store::require_steps() {
    if (!supports_steps())
        reject(
            "the application chooses this table's ids, so a job could take over the steps or the "
            "deadline of an earlier one with its id: describe a created_at column");
}

bool Store::can_mark() {
    const auto* headers = statements().table().find(Role::headers);
    return headers != nullptr && !headers->computed && supports_steps();
}

// Otherwise the database would reject the settlement of a job that has done some of its steps.
void Store::require_right_to_mark() try {
    if (may_mark_ || !can_mark() || statements().table().dialect.capabilities().single_writer)
        return;
    write({bound(sql::update_no_headers(statements()))});
    may_mark_ = true;
} catch (const Error& error) {
    if (error.cause() != ErrorCause::permission_denied) throw;
    reject(
        fmt::format(
            "a job with steps or waits is marked by a header: grant the right to update the column \"{}\"",
            described_.column(Role::headers)),
        ErrorCode::schema);
}

void Store::reject_unknown(std::string_view owner) const {
    const auto subject = printable(owner::subject(owner));
    reject(
        owner.starts_with(owner::job_group)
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
    inputs.now = broker_time();
    return {statement.query(), query::bind(statement, inputs).parameters};
}

db::Result Store::read(const sql::Statement& statement) {
    const std::array calls{query::bind(statement, {.now = broker_time()})};
    return std::move(database()->read(calls, {.use = db::Use::application}).front());
}

db::Result Store::read_briefly(const sql::Statement& statement) {
    const std::array calls{query::bind(statement, {})};
    return std::move(database()->read(calls, {.lock = lock_timeout}).front());
}

db::Result Store::read_briefly(const sql::Statement& statement, notify::PolledRead& polled) {
    return std::move(polled.read({query::bind(statement, {})}, {.lock = lock_timeout}).front());
}

db::Result Store::read(db::Transaction& in, const sql::Statement& statement) const {
    return query::run_in(in)(query::bind(statement, {.now = broker_time()}));
}

db::Results Store::write(const Effects& changes) {
    const auto open = database();
    const auto calls = claim::effect_calls(changes);
    return db::retry_on_conflict(
        *open, [&] { return open->write(calls, {.use = db::Use::application}); });
}

void Store::transact_briefly(const db::Database::Work& work, Durability durability) {
    const auto open = database();
    auto limits = open->lock_limits(lock_timeout);
    limits.may_be_lost = durability == Durability::may_be_lost;
    db::retry_on_conflict(*open, [&] { return open->transact(work, limits); });
}

db::Results Store::write_briefly(const Effects& changes) {
    db::Results results;
    if (changes.empty()) return results;
    transact_briefly(
        [&](db::Transaction& in) { return results = in.finish(claim::effect_calls(changes)); });
    return results;
}

StoredJobs Store::read_jobs(const db::Result& rows) {
    StoredJobs found;
    for (auto& job : transition::read_stored_jobs(statements().table(), rows)) {
        auto key = rowq::to_string(job.id);
        found.emplace(std::move(key), std::move(job));
    }
    return found;
}

JobResult Store::result_of(const Promise& promise) {
    JobResult result{id_of(owner::subject(promise.owner)), promise.state};
    if (promise.state == ResultState::pending) return result;
    result.ended_at = promise.changed_at;
    const bool is_done = promise.state == ResultState::done;
    if (is_done) result.value = promise.value;
    result.error = is_done ? promise.value_error : promise.value.value_or("");
    return result;
}

Promise Store::promise_of(const std::string& job, const Record& record) const {
    auto promise = record.encoded();
    promise.owner = owner::of(owner::steps, job);
    promise.changed_at = now();
    promise.check_at = promise.changed_at + recheck_interval;
    return promise;
}

Effects Store::store_record(const std::string& job, const Record& record) {
    Effects changes;
    if (record.stored_as != 0) changes.push_back(remove_record(job, record));
    changes.push_back(insert(statements().add_promises, promise_of(job, record)));
    return changes;
}

claim::Effect Store::remove_record(const std::string& job, const Record& record) {
    return bound(sql::remove_step(
        statements(), {.owner = owner::of(owner::steps, job),
                       .name = record.key.text(),
                       .ordinal = record.stored_as}));
}

claim::Effect Store::lift_deadline(const std::string& job, const std::string& incarnation) {
    const Record lifted{
        .key = {incarnation, RecordKey::Type::no_deadline}, .version = next_serial()};
    return store_record(job, lifted).front();
}

sql::Statement Store::select_any_record(const Id& job) {
    return sql::select_any_promise(statements(), owner::of(owner::steps, key_of(job)));
}

bool Store::has_records(const Id& job) try {
    if ((was_refused_ && !is_open()) || !supports_steps()) return false;
    return read_briefly(select_any_record(job)).rows() > 0;
} catch (const Error& error) {
    if (!control::is_unavailable(error) && error.code() != ErrorCode::invalid_config) throw;
    was_refused_ = true;
    return false;
}

std::optional<claim::Effect> Store::mark_journal(const StoredJob& job) {
    const auto relation = sql::lower(described_.relation());
    auto marker = job.marker.within(relation);
    // Some languages write an empty dictionary in these ways.
    const bool is_empty = job.headers.empty() || job.headers == "null" || job.headers == "[]";
    if (marker.has_journal || !can_mark() || (!is_empty && !split_json_object(job.headers)))
        return std::nullopt;
    marker.has_journal = true;
    marker.table = relation;
    const auto marked = marker.added_to(job.headers);
    const auto length = sql::declared_length(*statements().table().find(Role::headers));
    if (length && std::ssize(marked) > *length) return std::nullopt;
    return bound(sql::replace_headers(statements(), job.id, job.headers, marked));
}

claim::Effect Store::forget_first_due(const std::string& job, const std::string& incarnation) {
    return bound(sql::remove_promise(
        statements(), {.owner = owner::of(owner::steps, job),
                       .name = RecordKey{incarnation, RecordKey::Type::first_due}.text(),
                       .check_at = never_checked}));
}

// A push holds a shared lock on the group's row, which keeps the group from being closed meanwhile.
claim::Effect Store::open_job_group(const std::string& name) {
    const auto& add = statements().add_promises;
    if (database()->cluster().several_writers())
        reject(
            "job groups rely on row locks, which the nodes of this cluster do not share: send all "
            "writes to one node, and add single_writer=true to the URL");
    return insert(
        add, Promise{
                 .owner = owner::of(owner::job_group, name),
                 .changed_at = now(),
                 .keep = default_keep_result,
                 .check_at = now() + default_keep_result,
                 .ordinal = next_serial()});
}

Effects Store::close_job_group(const std::string& name, ResultState state) {
    const Promise closed{
        .owner = owner::of(owner::job_group, name),
        .state = state,
        .changed_at = now(),
        .check_at = now() + default_keep_result};
    Effects changes{bound(sql::change_state(statements(), closed, ResultState::pending))};
    if (state != ResultState::done)
        changes.push_back(bound(sql::change_state(statements(), closed, ResultState::done)));
    wake_waiters(*this, closed.owner, changes);
    return changes;
}

void Store::wake(const std::string& queue) const {
    wake_process(described_.name(), queue);
    if (const auto notifier = notifier_.lock()) notifier->schedule(described_.name(), queue);
}

} // namespace rowq::detail::workflow
