#include "engine/control/shared_state.hpp"

#include "engine/claim/file_lock/file_lock_claims.hpp"
#include "engine/control/heartbeat.hpp"
#include "engine/control/limit_store.hpp"
#include "engine/history/settings.hpp"
#include "foundation/base/value_conversions.hpp"
#include "storage/db/conflict_retry.hpp"

#include <rowq/text.hpp>

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <set>
#include <sstream>
#include <tuple>

namespace rowq::detail::control {

namespace {

// The stored names, indexed by RecordKind. The action of a record is "set " or "ended ", followed
// by one of these.
constexpr std::array<std::string_view, 3> record_kinds{"pause", "limit", "per-key limit"};

std::string_view name_of(RecordKind kind) {
    return record_kinds.at(static_cast<std::size_t>(kind));
}

RecordKind record_kind_of(const Limit& limit) {
    return limit.per_partition_key ? RecordKind::per_key_limit : RecordKind::limit;
}

std::string record_action(RecordKind kind, bool has_ended) {
    return fmt::format("{} {}", has_ended ? "ended" : "set", name_of(kind));
}

// The subject of a record is "CONCURRENCY JOBS PERIOD BURST QUEUE", with 0 for what is not set.
db::Call write_record(
    const sql::SharedStateSql& statements, RecordKind kind, bool has_ended, const Limit& limit) {
    const auto rate = limit.rate.value_or(Rate{0, {}});
    return db::make_call(
        statements.upsert_record,
        {fmt::format("z{}-{:x}", static_cast<int>(kind), claim::lock_number({limit.queue})),
         record_action(kind, has_ended),
         fmt::format(
             "{} {} {} {} {}", limit.concurrency.value_or(0), rate.jobs, rate.period.count(),
             rate.burst.value_or(0), limit.queue)});
}

Limit decode_record_subject(const std::string& subject) {
    std::istringstream in(subject);
    const auto number = [&](std::int64_t max) -> std::optional<std::int64_t> {
        std::int64_t value = 0;
        if (!(in >> value) || value < 1) return std::nullopt;
        return std::min(value, max);
    };
    Limit limit{.concurrency = number(max_limit)};
    const auto jobs = number(max_limit);
    const auto period = number(max_rate_period.count());
    const auto burst = number(max_limit);
    if (jobs && period) limit.rate = Rate{*jobs, std::chrono::milliseconds(*period), burst};
    std::getline(in.ignore(), limit.queue, '\0');
    return limit;
}

std::string warning_about_missing_row(RecordKind kind, const std::string& queue) {
    const bool is_pause = kind == RecordKind::pause;
    return fmt::format(
        "the {} of {} is missing from {}, and stays in effect because nothing records its end: "
        "unless a dump is being restored, end it with \"rowq {}\"{}, in this version of rowq",
        name_of(kind), queue.empty() ? "the table" : "queue " + printable(queue),
        is_pause ? sql::pauses_table : sql::limits_table, is_pause ? "resume" : "limit --delete",
        queue.empty() ? "" : " and its --queue");
}

std::string text_at(const db::Result& result, std::size_t row, std::size_t column) {
    return as_text(result.at(row, column)).value_or("");
}

std::int64_t integer_at(const db::Result& result, std::size_t row, std::size_t column) {
    return as_integer(result.at(row, column)).value_or(0);
}

Timestamp time_at(const db::Result& result, std::size_t row, std::size_t column) {
    return clamped_time<std::chrono::milliseconds>(result.at(row, column));
}

std::vector<CancelRequest> decode_requests(const db::Result& rows) {
    std::vector<CancelRequest> requests;
    for (std::size_t i = 0; i < rows.rows(); ++i) {
        const auto* effect = std::ranges::find(sql::cancel_actions, text_at(rows, i, 0));
        if (effect == sql::cancel_actions.end()) continue;
        requests.push_back(
            {text_at(rows, i, 2), text_at(rows, i, 1),
             static_cast<sql::CancelEffect>(effect - sql::cancel_actions.begin()),
             integer_at(rows, i, 3)});
    }
    return requests;
}

// Fits a queue into the key of the counters.
std::string counter_key(std::string_view queue) {
    return printable(queue.substr(0, sql::max_shared_queue_bytes));
}

} // namespace

Counters& Counters::operator+=(const Counters& other) noexcept {
    started += other.started;
    succeeded += other.succeeded;
    retried += other.retried;
    dead += other.dead;
    dropped += other.dropped;
    waits += other.waits;
    total_wait_ms += other.total_wait_ms;
    max_wait_ms = std::max(max_wait_ms, other.max_wait_ms);
    return *this;
}

db::Call record_limit(const sql::SharedStateSql& statements, const Limit& limit) {
    return write_record(
        statements, record_kind_of(limit), !limit.concurrency && !limit.rate, limit);
}

bool is_outage(const Error& error) noexcept {
    const auto cause = error.cause();
    return error.retryable() || error.connection_lost() || error.code() == ErrorCode::connect ||
           error.code() == ErrorCode::closed || cause == ErrorCause::read_only ||
           cause == ErrorCause::timeout || cause == ErrorCause::lock_not_available;
}

bool is_unavailable(const Error& error) noexcept {
    return error.code() == ErrorCode::schema ||
           (error.cause() == ErrorCause::permission_denied && error.code() != ErrorCode::connect);
}

SharedState::SharedState(db::Database& database, std::string_view job_table, db::RunOptions limits)
    : database_(database), limits_(limits), schema_(database, job_table) {}

TableAccess SharedState::locate() {
    const auto access = schema_.locate(sql::counters_table); // migrations create it last
    if (access != TableAccess::missing) sql_ = sql::SharedStateSql(schema_.statements());
    return access;
}

void SharedState::require(std::string_view feature) {
    const auto access = locate();
    schema_.require(access, feature, grants());
}

// Migrations create the tables in order, so a later table shows that the earlier ones belong there.
std::string SharedState::incomplete_table(bool must_exist) {
    static_cast<void>(schema_.locate(sql::pauses_table)); // finds the schema
    const auto rows = schema_.read(schema_.statements().select_control_tables());
    std::map<std::string, bool, std::less<>> has_key;
    for (std::size_t i = 0; i < rows.rows(); ++i)
        has_key[text_at(rows, i, 0)] = as_bool(rows.at(i, 1)) == true;
    const auto is_hidden = [&](std::string_view table) { // MySQL, for lack of privileges
        try {
            static_cast<void>(schema_.read(schema_.statements().select_nothing_from(table)));
            return false;
        } catch (const Error& error) {
            if (!is_unavailable(error)) throw;
            return error.cause() == ErrorCause::permission_denied;
        }
    };
    const auto steps = schema_.statements().migrations();
    const auto exists = [&](const sql::Migration& step) { return has_key.contains(step.table); };
    for (const auto table :
         {sql::pauses_table, sql::requests_table, sql::counters_table, sql::limits_table}) {
        if (const auto found = has_key.find(table); found != has_key.end()) {
            if (!found->second) return fmt::format("{} has no primary key", table);
            continue;
        }
        // The other three tables are only usable together.
        const auto first = table == sql::limits_table ? table : sql::pauses_table;
        const bool belongs =
            must_exist ||
            std::any_of(
                std::ranges::find(steps, first, &sql::Migration::table), steps.end(), exists);
        if (belongs && !is_hidden(table)) return fmt::format("{} is missing", table);
    }
    return {};
}

// The records are read before the limits. In the other order, a removal between the two statements
// would look like a record that is older than the limit.
Directives SharedState::directives(const sql::LimitSql* limits, PolledRead* polled) {
    std::vector calls{db::make_call(sql_.select_directives)};
    if (limits != nullptr) calls.push_back(db::make_call(limits->select_limits));
    const auto results =
        polled != nullptr ? polled->read(calls, limits_) : database_.read(calls, limits_);
    const auto& rows = results.front();
    Directives found{{}, decode_requests(rows)};
    std::map<Key, Record> records;
    if (limits != nullptr) found.limits = decode_limits(results.back());
    for (std::size_t i = 0; i < rows.rows(); ++i) {
        const auto action = text_at(rows, i, 0);
        const auto name = text_at(rows, i, 1);
        const auto* kind = std::ranges::find(record_kinds, action.substr(action.find(' ') + 1));
        if (action == "pause") {
            found.pauses.push_back(
                {name.empty() ? std::nullopt : std::optional(name), time_at(rows, i, 3)});
        } else if (action == "history") {
            if (auto settings = history::decode_settings(name))
                found.history.push_back(std::move(*settings));
        } else if (action == "maintain") {
            found.leases.push_back({text_at(rows, i, 2), name});
        } else if (kind != record_kinds.end()) { // a later version may add other actions
            auto limit = decode_record_subject(name);
            const Key key(static_cast<RecordKind>(kind - record_kinds.begin()), limit.queue);
            limit.per_partition_key = key.first == RecordKind::per_key_limit;
            const auto revision = integer_at(rows, i, 3); // the next write resets a damaged one
            records[key] = {
                revision > max_stored_milliseconds ? 0 : revision,
                action == record_action(key.first, true)};
            if (action == record_action(key.first, false) &&
                (key.first == RecordKind::pause || limit.concurrency || limit.rate))
                in_effect_.try_emplace(key, InEffect{std::move(limit), time_at(rows, i, 3)});
        }
    }
    keep_until_ended(found, records, limits != nullptr);
    return found;
}

// Adds to the pauses and limits of `found` those that lack a row but have not ended.
void SharedState::keep_until_ended(
    Directives& found, const std::map<Key, Record>& records, bool includes_limits) {
    std::set<Key> with_row;
    const auto entry = [&](const Key& key) -> InEffect& {
        with_row.insert(key);
        return in_effect_[key];
    };
    for (const auto& pause : std::exchange(found.pauses, {}))
        entry({RecordKind::pause, pause.queue.value_or("")}).since = pause.since;
    for (const auto& limit : std::exchange(found.limits, {}))
        entry({record_kind_of(limit), limit.queue}).limit = limit;
    const auto record_of = [&](const Key& key) {
        const auto record = records.find(key);
        return record == records.end() ? std::nullopt : std::optional(record->second);
    };
    for (auto next = in_effect_.begin(); next != in_effect_.end();) {
        const auto current = next++;
        auto& [key, one] = *current;
        const auto& [kind, queue] = key;
        if (kind != RecordKind::pause && !includes_limits) continue;
        const auto own = record_of(key);
        const auto table =
            kind == RecordKind::pause ? record_of({RecordKind::pause, ""}) : std::nullopt;
        const bool is_set = with_row.contains(key) || (own && !own->has_ended);
        if (!is_set && ((own && own->revision > one.revision) ||
                        (table && table->has_ended && table->revision > one.table_revision))) {
            in_effect_.erase(current);
            continue;
        }
        if (own) one.revision = std::max(one.revision, own->revision);
        if (table) one.table_revision = std::max(one.table_revision, table->revision);
        // A single absence can be a removal whose record the next reading shows.
        one.absences = with_row.contains(key) ? 0 : std::min(one.absences + 1, 3);
        if (one.absences == 2) found.warnings.push_back(warning_about_missing_row(kind, queue));
        if (kind == RecordKind::pause)
            found.pauses.push_back(
                {queue.empty() ? std::nullopt : std::optional(queue), one.since});
        else
            found.limits.push_back(one.limit);
    }
    std::ranges::sort(found.limits, {}, [](const Limit& limit) {
        return std::tie(limit.queue, limit.per_partition_key);
    });
}

void SharedState::pause(const std::string& queue) {
    write(
        {write_record(sql_, RecordKind::pause, false, {.queue = queue}),
         db::make_call(sql_.insert_pause, {queue})});
}

bool SharedState::resume(const std::string& queue) {
    const auto record = write_record(sql_, RecordKind::pause, true, {.queue = queue});
    if (!queue.empty()) return write({record, db::make_call(sql_.delete_pause, {queue})}) > 0;
    return write(
               {record,
                db::make_call(sql_.delete_records, {record_action(RecordKind::pause, false)}),
                db::make_call(sql_.delete_pauses)}) > 0;
}

void SharedState::set_history(const HistorySettings& settings) const {
    write({db::make_call(
        sql_.upsert_record, {fmt::format("zh-{:x}", claim::lock_number({settings.queue})),
                             std::string("history"), history::encode_settings(settings)})});
}

void SharedState::add_request(const CancelRequest& request) {
    const std::string action(sql::cancel_actions.at(static_cast<std::size_t>(request.effect)));
    write({db::make_call(
        sql_.insert_request, {request.id, request.job, action, request.fingerprint})});
}

std::vector<CancelRequest> SharedState::requests() const {
    return decode_requests(read(db::make_call(sql_.select_requests)));
}

claim::Effect SharedState::request_removal(const std::string& id) const {
    return {sql_.delete_request, {id}};
}

void SharedState::remove_request(const std::string& id) const {
    write({db::make_call(sql_.delete_request, {id})});
}

void SharedState::add_lease(const MaintenanceLeaseRow& lease) const {
    write_transient({db::make_call(sql_.insert_lease, {lease.id, lease.profile})});
}

void SharedState::renew_lease(const std::string& id) const {
    write_transient({db::make_call(sql_.renew_lease, {id})});
}

void SharedState::remove_leases(const std::string& id_prefix) const {
    write_transient({db::make_call(sql_.delete_leases, {id_prefix + "%"})});
}

std::string SharedState::current_user() const {
    return text_at(read(db::make_call(sql_.select_user)), 0, 0);
}

void SharedState::report(const WorkerInfo& worker, const CountersByQueue& counters) const {
    write_with_counters(
        db::make_call(
            sql_.upsert_worker, {worker.id, worker.name, worker.version, encode_status(worker)}),
        counters);
}

void SharedState::sign_off(const std::string& worker_id, const CountersByQueue& counters) const {
    write_with_counters(db::make_call(sql_.delete_worker, {worker_id}), counters);
}

void SharedState::prune() const {
    write_transient(
        {db::make_call(sql_.prune_workers), db::make_call(sql_.prune_counters),
         db::make_call(sql_.prune_records)});
}

std::vector<WorkerInfo> SharedState::workers() {
    const auto rows = read(db::make_call(sql_.select_workers));
    std::vector<WorkerInfo> found;
    for (std::size_t i = 0; i < rows.rows(); ++i) {
        auto& worker = found.emplace_back();
        worker.id = text_at(rows, i, 0);
        worker.name = text_at(rows, i, 1);
        worker.version = text_at(rows, i, 2);
        worker.heartbeat_at = time_at(rows, i, 4);
        decode_status(text_at(rows, i, 3), worker);
        const std::chrono::milliseconds age(integer_at(rows, i, 5));
        worker.unresponsive = age > heartbeat_interval + 2 * sync_interval;
        if (age <= heartbeat_interval) continue;
        for (auto& subscription : worker.subscriptions) subscription.running.clear();
    }
    return found;
}

std::map<Timestamp, Counters> SharedState::counters(
    const std::optional<std::string>& queue, Timestamp since) {
    const std::int64_t start =
        std::chrono::floor<std::chrono::milliseconds>(since).time_since_epoch().count();
    const auto rows = read(
        queue ? db::make_call(sql_.select_queue_counters, {counter_key(*queue), start})
              : db::make_call(sql_.select_table_counters, {start}));
    std::map<Timestamp, Counters> minutes;
    for (std::size_t i = 0; i < rows.rows(); ++i) {
        const auto at = [&](std::size_t column) {
            return std::clamp<std::int64_t>(
                integer_at(rows, i, column), 0, max_stored_milliseconds);
        };
        const auto time = time_at(rows, i, 0);
        const Timestamp minute = std::chrono::floor<std::chrono::minutes>(time);
        if (time == minute) minutes[minute] += {at(1), at(2), at(3), at(4), at(5), at(6), at(7)};
        if (time == minute + sql::drop_counter_offset) minutes[minute].dropped = at(2);
    }
    return minutes;
}

db::Result SharedState::read(db::Call call) const {
    return std::move(database_.read({&call, 1}, limits_).front());
}

std::int64_t SharedState::write(const std::vector<db::Call>& calls) const {
    return db::retry_on_conflict(
        nullptr, [&] { return database_.write(calls, limits_).back().affected; });
}

void SharedState::write_transient(const std::vector<db::Call>& calls) const {
    auto limits = limits_;
    limits.may_be_lost = true;
    db::retry_on_conflict(nullptr, [&] { return database_.write(calls, limits); });
}

// Every process updates the counters in the order of their queues, which avoids deadlocks.
void SharedState::write_with_counters(db::Call call, const CountersByQueue& counters) const {
    std::vector<db::Call> calls;
    calls.push_back(std::move(call));
    for (const auto& [queue, c] : counters) {
        calls.push_back(db::make_call(
            sql_.add_counters, {counter_key(queue), c.started, c.succeeded, c.retried, c.dead,
                                c.waits, c.total_wait_ms, c.max_wait_ms}));
        if (c.dropped > 0)
            calls.push_back(db::make_call(sql_.add_drops, {counter_key(queue), c.dropped}));
    }
    write_transient(calls);
}

} // namespace rowq::detail::control
