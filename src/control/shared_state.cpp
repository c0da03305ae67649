#include "control/shared_state.hpp"

#include "base/sanitize_text.hpp"
#include "base/value_conversions.hpp"
#include "control/heartbeat.hpp"
#include "control/limit_store.hpp"
#include "db/conflict_retry.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>

namespace rowq::detail::control {

namespace {

// The stored names of the actions, indexed by sql::CancelEffect.
constexpr std::array<std::string_view, 4> action_names{
    "mark_dead", "mark_done", "discard", "remove"};

std::string text_at(const db::Result& result, std::size_t row, std::size_t column) {
    return as_text(result.at(row, column)).value_or("");
}

std::int64_t integer_at(const db::Result& result, std::size_t row, std::size_t column) {
    return as_integer(result.at(row, column)).value_or(0);
}

Timestamp time_at(const db::Result& result, std::size_t row, std::size_t column) {
    return clamped_time<std::chrono::milliseconds>(result.at(row, column));
}

// Fits a queue's name into the key of the counters.
std::string counter_key(std::string_view queue) {
    return printable(queue.substr(0, sql::max_shared_queue_bytes));
}

} // namespace

Counters& Counters::operator+=(const Counters& other) noexcept {
    started += other.started;
    succeeded += other.succeeded;
    retried += other.retried;
    dead += other.dead;
    waits += other.waits;
    total_wait_ms += other.total_wait_ms;
    max_wait_ms = std::max(max_wait_ms, other.max_wait_ms);
    return *this;
}

bool is_unavailable(const Error& error) noexcept {
    return error.code() == ErrorCode::schema ||
           (error.cause() == ErrorCause::permission_denied && error.code() != ErrorCode::connect);
}

SharedState::SharedState(db::Database& database, std::string_view job_table, db::Limits limits)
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

Directives SharedState::directives(const sql::LimitSql* limits) {
    std::vector calls{db::make_call(sql_.select_directives)};
    if (limits != nullptr) calls.push_back(db::make_call(limits->select_limits));
    const auto results = database_.read(calls, limits_);
    const auto& rows = results.front();
    Directives found;
    if (limits != nullptr) found.limits = decode_limits(results.back());
    for (std::size_t i = 0; i < rows.rows(); ++i) {
        const auto kind = text_at(rows, i, 0);
        auto name = text_at(rows, i, 1);
        const auto* action = std::ranges::find(action_names, kind);
        if (kind == "pause")
            found.pauses.push_back(
                {name.empty() ? std::nullopt : std::optional(name), time_at(rows, i, 3)});
        else if (action != action_names.end()) // a later version may add other actions
            found.requests.push_back(
                {text_at(rows, i, 2), std::move(name),
                 static_cast<sql::CancelEffect>(action - action_names.begin()),
                 integer_at(rows, i, 3)});
    }
    std::ranges::sort(found.pauses, {}, &Pause::queue);
    return found;
}

void SharedState::pause(const std::string& queue) {
    write(db::make_call(sql_.insert_pause, {queue}));
}

bool SharedState::resume(const std::string& queue) {
    if (queue.empty()) return write(db::make_call(sql_.delete_pauses)) > 0;
    return write(db::make_call(sql_.delete_pause, {queue})) > 0;
}

void SharedState::add_request(const CancelRequest& request) {
    const std::string action(action_names.at(static_cast<std::size_t>(request.effect)));
    write(
        db::make_call(sql_.insert_request, {request.id, request.job, action, request.fingerprint}));
}

void SharedState::remove_request(const std::string& id) {
    write(db::make_call(sql_.delete_request, {id}));
}

void SharedState::report(const WorkerInfo& worker, const CountersByQueue& counters) {
    write_with_counters(
        db::make_call(
            sql_.upsert_worker, {worker.id, worker.name, worker.version, encode_status(worker)}),
        counters);
}

void SharedState::sign_off(const std::string& worker_id, const CountersByQueue& counters) {
    write_with_counters(db::make_call(sql_.delete_worker, {worker_id}), counters);
}

void SharedState::prune() {
    database_.write(
        std::array{db::make_call(sql_.prune_workers), db::make_call(sql_.prune_counters)}, limits_);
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
        if (std::chrono::milliseconds(integer_at(rows, i, 5)) <= heartbeat_interval) continue;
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
        minutes[time_at(rows, i, 0)] = {at(1), at(2), at(3), at(4), at(5), at(6), at(7)};
    }
    return minutes;
}

db::Result SharedState::read(db::Call call) {
    return std::move(database_.read({&call, 1}, limits_).front());
}

std::int64_t SharedState::write(db::Call call) {
    return db::retry_on_conflict(nullptr, [&] {
        return database_.write({&call, 1}, limits_).front().affected;
    });
}

// Every process updates the counters in the order of their queues, which avoids deadlocks.
void SharedState::write_with_counters(db::Call call, const CountersByQueue& counters) {
    std::vector<db::Call> calls;
    calls.push_back(std::move(call));
    for (const auto& [queue, c] : counters)
        calls.push_back(db::make_call(
            sql_.add_counters, {counter_key(queue), c.started, c.succeeded, c.retried, c.dead,
                                c.waits, c.total_wait_ms, c.max_wait_ms}));
    database_.write(calls, limits_);
}

} // namespace rowq::detail::control
