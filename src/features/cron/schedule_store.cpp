#include "features/cron/schedule_store.hpp"

#include "core/foundation/base/value_conversions.hpp"
#include "core/storage/db/conflict_retry.hpp"
#include "features/cron/definition.hpp"
#include "features/cron/timing.hpp"

#include <rowq/internal/database.hpp>
#include <rowq/internal/text.hpp>

#include <algorithm>

namespace rowq::detail::cron {

namespace {

constexpr std::size_t max_schedule_error_bytes = 1'000;

Value to_epoch_ms(std::optional<Timestamp> time) {
    if (!time) return Null{};
    return std::int64_t{
        std::chrono::floor<std::chrono::milliseconds>(*time).time_since_epoch().count()};
}

// Clamps to the years 1970 to 9999, so that no stored value makes a calculation overflow.
std::optional<Timestamp> from_epoch_ms(const Value& value) {
    const auto count = as_integer(value);
    if (!count) return std::nullopt;
    return Timestamp(
        std::chrono::milliseconds(std::clamp<std::int64_t>(*count, 0, 253'402'300'799'000)));
}

Value stored_declaration(const Schedule& schedule, bool is_declared) {
    return is_declared ? Value(digest_of(schedule)) : Value();
}

UpcomingRun to_upcoming_run(std::span<const Value> row) {
    const auto time = [&](std::size_t column) {
        return from_epoch_ms(row[column]).value_or(Timestamp());
    };
    return {
        as_text(row[0]).value_or(""), as_integer(row[1]).value_or(0), time(2) - time(3), time(3)};
}

StoredSchedule to_stored_schedule(std::span<const Value> row) {
    const auto text = [&](std::size_t column) { return as_text(row[column]).value_or(""); };
    StoredSchedule stored{
        .info =
            {.next_run = from_epoch_ms(row[2]),
             .last_run = from_epoch_ms(row[5]),
             .last_job = as_text(row[6]),
             .last_skipped = from_epoch_ms(row[7]),
             .error = text(8),
             .declared = as_text(row[10]).has_value(),
             .retired = as_bool(row[11]) == true},
        .revision = as_integer(row[1]).value_or(0),
        .progress = text(9),
        .declaration = as_text(row[10])};
    try {
        stored.info.schedule = decode_definition(text(3));
    } catch (const Error& error) {
        stored.is_readable = false;
        stored.info.error = error.text();
    }
    stored.info.schedule.name = text(0);
    stored.info.schedule.payload = text(4);
    return stored;
}

} // namespace

ScheduleStore::ScheduleStore(
    db::Database& database, std::string_view job_table, db::RunOptions limits)
    : database_(database), limits_(limits), schema_(database, job_table) {}

control::TableAccess ScheduleStore::locate() {
    const auto access = schema_.locate(sql::schedules_table);
    if (access != control::TableAccess::missing) sql_ = sql::ScheduleSql(schema_.statements());
    return access;
}

void ScheduleStore::require() {
    const auto access = locate();
    schema_.require(access, "a schedule", grants());
}

std::string ScheduleStore::grants() const { return sql_.grants; }

ScheduleStore::Reading ScheduleStore::find(const std::string& name) {
    return read_rows(db::make_call(sql_.select_one, {name}));
}

ScheduleStore::Reading ScheduleStore::find_by_last_job(const std::string& id) {
    return read_rows(db::make_call(sql_.select_by_job, {id}));
}

ScheduleStore::Reading ScheduleStore::page(const std::string& after, std::size_t limit) {
    return read_rows(db::make_call(sql_.select_page, {after, static_cast<std::int64_t>(limit)}));
}

std::vector<UpcomingRun> ScheduleStore::upcoming(std::size_t limit, notify::PolledRead* polled) {
    const auto call = db::make_call(sql_.select_upcoming, {static_cast<std::int64_t>(limit)});
    const auto rows = polled != nullptr ? polled->read({call}, limits_).front() : read(call);
    std::vector<UpcomingRun> runs;
    for (std::size_t i = 0; i < rows.rows(); ++i) runs.push_back(to_upcoming_run(rows.row(i)));
    return runs;
}

std::vector<UpcomingRun> ScheduleStore::ahead_of_clock() {
    const auto rows = read(db::make_call(sql_.select_distant));
    std::vector<UpcomingRun> runs;
    for (std::size_t i = 0; i < rows.rows(); ++i) try {
            auto run = to_upcoming_run(rows.row(i));
            const Timing timing(decode_definition(as_text(rows.at(i, 4)).value_or("")));
            if (timing.next(run.now) < run.now + run.due_in) runs.push_back(std::move(run));
        } catch (const Error&) {
            continue; // it is left to a process that can read its timing
        }
    return runs;
}

// A paused schedule has no error, because pausing clears it.
ScheduleStats ScheduleStore::stats() {
    const auto row = read(db::make_call(sql_.select_stats));
    const auto at = [&](std::size_t column) { return as_integer(row.at(0, column)).value_or(0); };
    return {
        .active = at(1) - at(2) - at(4),
        .paused = at(0) - at(1),
        .failing = at(2),
        .retired = at(4),
        .overdue = std::chrono::milliseconds(std::max<std::int64_t>(at(3), 0))};
}

bool ScheduleStore::insert(const Schedule& schedule, bool is_declared, Timestamp next) try {
    write(db::make_call(
        sql_.insert, {schedule.name, to_epoch_ms(next), encode_definition(schedule),
                      copy_bytes(schedule.payload), stored_declaration(schedule, is_declared)}));
    return true;
} catch (const Error& error) {
    if (error.cause() != ErrorCause::duplicate) throw;
    return false;
}

bool ScheduleStore::redefine(
    const StoredSchedule& stored, const Schedule& schedule, bool is_declared,
    std::optional<Timestamp> next, const std::string& progress) {
    return write(db::make_call(
        sql_.redefine,
        {schedule.name, stored.revision, to_epoch_ms(next), progress, encode_definition(schedule),
         copy_bytes(schedule.payload), stored_declaration(schedule, is_declared)}));
}

bool ScheduleStore::set_next(
    const StoredSchedule& stored, std::optional<Timestamp> next, const std::string& progress) {
    return write(db::make_call(
        sql_.set_next, {stored.info.schedule.name, stored.revision, to_epoch_ms(next), progress}));
}

bool ScheduleStore::retire(const UpcomingRun& run) {
    return write(db::make_call(sql_.retire, {run.name, run.revision}));
}

bool ScheduleStore::end_override(const std::string& name) {
    return write(db::make_call(sql_.end_override, {name}));
}

bool ScheduleStore::remove(const std::string& name) {
    return write(db::make_call(sql_.remove, {name}));
}

void ScheduleStore::record_error(const UpcomingRun& run, std::string_view error) {
    write(db::make_call(
        sql_.record_error,
        {run.name, run.revision,
         printable(shortened(mask_passwords(error), max_schedule_error_bytes))}));
}

// The server limits the time between round trips, so that a frozen process loses the lock. The
// results are tiny, so the server never has to wait until the process reads them.
bool ScheduleStore::advance(
    const StoredSchedule& stored, const Enqueue& enqueue, const std::string& progress) {
    const auto& name = stored.info.schedule.name;
    bool is_locked = false;
    const auto work = [&](db::Transaction& transaction) {
        const std::array lock{db::make_call(sql_.lock, {name, stored.revision})};
        is_locked = transaction.run(lock).front().rows() > 0;
        if (!is_locked) return transaction.finish({});
        const auto state = enqueue(transaction);
        const std::array last{db::make_call(
            sql_.advance,
            {name, stored.revision, to_epoch_ms(state.next_run), progress,
             to_epoch_ms(state.last_run), state.last_job ? Value(*state.last_job) : Value(),
             to_epoch_ms(state.last_skipped)})};
        return transaction.finish(last);
    };
    auto limits = limits_;
    limits.idle = sql::max_schedule_lock_idle;
    db::retry_on_conflict(database_, [&] { return database_.transact(work, limits); });
    return is_locked;
}

ScheduleStore::Reading ScheduleStore::read_rows(db::Call call) {
    const std::array calls{std::move(call), db::make_call(sql_.select_now)};
    const auto results = database_.read(calls, limits_);
    Reading reading{from_epoch_ms(results.back().at(0, 0)).value_or(Timestamp()), {}};
    for (std::size_t i = 0; i < results.front().rows(); ++i)
        reading.found.push_back(to_stored_schedule(results.front().row(i)));
    return reading;
}

db::Result ScheduleStore::read(const db::Call& call) {
    return std::move(database_.read({&call, 1}, limits_).front());
}

bool ScheduleStore::write(const db::Call& call) {
    return db::retry_on_conflict(database_, [&] {
        return database_.write({&call, 1}, limits_).front().affected > 0;
    });
}

} // namespace rowq::detail::cron
