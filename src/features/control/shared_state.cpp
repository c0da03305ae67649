#include "features/control/shared_state.hpp"

#include "core/foundation/base/value_conversions.hpp"
#include "core/storage/db/conflict_retry.hpp"
#include "features/control/heartbeat.hpp"

#include <rowq/internal/text.hpp>

#include <fmt/format.h>

#include <algorithm>

namespace rowq::detail::control {

namespace {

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

std::int64_t decode_changed_time(const Value& value) {
    const auto time = as_integer(value).value_or(0);
    return time > max_stored_milliseconds ? 0 : time;
}

std::string warning_about_missing_row(
    std::string_view what, const std::string& queue, std::string_view table,
    std::string_view command) {
    return fmt::format(
        "the {} of {} is missing from {}, and stays in effect because nothing records its end: "
        "unless a dump is being restored, end it with \"rowq {}\"{}",
        what, queue.empty() ? "the table" : "queue " + printable(queue), table, command,
        queue.empty() ? "" : " and its --queue");
}

bool is_unavailable(const Error& error) noexcept {
    return error.code() == ErrorCode::schema ||
           (error.cause() == ErrorCause::permission_denied && error.code() != ErrorCode::connect);
}

SharedState::SharedState(db::Database& database, std::string_view job_table, db::RunOptions limits)
    : database_(database), limits_(limits), schema_(database, job_table) {}

TableAccess SharedState::locate() {
    const auto access = schema_.locate(sql::pauses_table);
    if (access == TableAccess::missing) return access;
    sql_ = sql::SharedStateSql(schema_.statements());
    return access;
}

void SharedState::require(std::string_view feature) {
    const auto access = locate();
    schema_.require(access, feature, grants());
}

Directives SharedState::directives(notify::PolledRead* polled, std::vector<db::Call> questions) {
    auto calls = std::move(questions);
    calls.insert(
        calls.begin(),
        db::make_call(polled != nullptr ? sql_.select_worker_directives : sql_.select_directives));
    auto results =
        polled != nullptr ? polled->read(calls, limits_) : database_.read(calls, limits_);
    const auto& rows = results.front();
    Directives found{{}, decode_requests(rows)};
    KnownPauses::Rows pauses;
    for (std::size_t i = 0; i < rows.rows(); ++i) {
        const auto type = text_at(rows, i, 0);
        const auto text = text_at(rows, i, 1);
        if (type == "pause" || type == "resume") {
            pauses[text].changed_ms = decode_changed_time(rows.at(i, 3));
            if (type == "pause")
                pauses[text].restriction =
                    Pause{text.empty() ? std::nullopt : std::optional(text), time_at(rows, i, 3)};
        } else if (type == "rules") {
            found.rules_version = decode_changed_time(rows.at(i, 3));
        } else if (type == "history") {
            found.history.push_back(text);
        } else if (type == "maintain") {
            found.leases.push_back({text_at(rows, i, 2), text});
        }
    }
    update_pauses(pauses, found);
    std::move(results.begin() + 1, results.end(), std::back_inserter(found.answers));
    return found;
}

// Resuming the whole table ends every pause, also those whose rows are gone.
void SharedState::update_pauses(const KnownPauses::Rows& rows, Directives& found) {
    if (const auto table = rows.find("");
        table != rows.end() && table->second.changed_ms > table_pause_changed_ms_) {
        table_pause_changed_ms_ = table->second.changed_ms;
        if (!table->second.restriction) known_pauses_.end_all();
    }
    for (const auto& lost : known_pauses_.update(rows))
        found.warnings.push_back(warning_about_missing_row(
            "pause", lost.queue.value_or(""), sql::pauses_table, "resume"));
    found.pauses = known_pauses_.in_effect();
}

void SharedState::pause(const std::string& queue) const {
    write({db::make_call(sql_.upsert_pause, {queue, std::int64_t{1}})});
}

void SharedState::resume(const std::string& queue) const {
    std::vector calls{db::make_call(sql_.upsert_pause, {queue, std::int64_t{0}})};
    if (queue.empty()) calls.push_back(db::make_call(sql_.delete_queue_pauses));
    write(calls);
}

void SharedState::end_pause(const std::string& queue) const {
    write({db::make_call(sql_.upsert_pause, {queue, std::int64_t{0}})});
}

DigestsBySubject SharedState::declarations(notify::PolledRead* polled) const {
    const auto call = db::make_call(sql_.select_declarations);
    const auto rows = polled != nullptr ? polled->read({call}, limits_).front() : read(call);
    DigestsBySubject stored;
    for (std::size_t i = 0; i < rows.rows(); ++i)
        stored[text_at(rows, i, 0) + ":" + text_at(rows, i, 1)] = text_at(rows, i, 2);
    return stored;
}

Timestamp SharedState::now() const { return time_at(read(db::make_call(sql_.select_now)), 0, 0); }

void SharedState::set_history(const std::string& queue, const std::string& encoded_settings) const {
    write({db::make_call(sql_.upsert_history_settings, {queue, encoded_settings})});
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
         db::make_call(sql_.prune_leases), db::make_call(sql_.prune_pauses)});
}

std::vector<WorkerInfo> SharedState::workers() { return read_workers(sql_.select_workers); }

std::vector<WorkerInfo> SharedState::lost_workers() {
    return read_workers(sql_.select_lost_workers);
}

std::vector<WorkerInfo> SharedState::read_workers(const db::Query& select) {
    const auto rows = read(db::make_call(select));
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
        minutes[time_at(rows, i, 0)] = {at(1), at(2), at(3), at(4), at(5), at(6), at(7), at(8)};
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
                                c.waits, c.total_wait_ms, c.max_wait_ms, c.dropped}));
    }
    write_transient(calls);
}

} // namespace rowq::detail::control
