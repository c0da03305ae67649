#include "control/unique_keys.hpp"

#include "base/value_conversions.hpp"
#include "claim/file_lock/file_lock_claims.hpp"
#include "query/bind.hpp"
#include "sql/column_types.hpp"

#include <rowq/job_info.hpp>

#include <algorithm>
#include <array>
#include <utility>

namespace rowq::detail::control {

namespace {

constexpr std::size_t key_calls_per_trip = 200;

// Never 0 unless the value is NULL.
std::uint64_t fingerprint_half(const Value& value) {
    const auto text = as_text(value);
    return text ? (claim::lock_number({*text}) & 0x7fff'ffffU) | 1U : 0;
}

Value stored_time(Timestamp time) { return std::int64_t{time.time_since_epoch().count()}; }

Timestamp loaded_time(const Value& value) { return clamped_time<Timestamp::duration>(value); }

} // namespace

RunCalls calls_in(db::Transaction& transaction) {
    return [&transaction](std::span<const db::Call> calls) { return transaction.run(calls); };
}

RunCalls calls_on(db::Database& database, db::Limits limits) {
    return [&database, limits](std::span<const db::Call> calls) {
        return database.read(calls, limits);
    };
}

std::vector<db::Result> run_all(const RunCalls& run, std::span<const db::Call> calls) {
    std::vector<db::Result> results;
    results.reserve(calls.size());
    while (!calls.empty()) {
        const auto trip = calls.first(std::min(calls.size(), key_calls_per_trip));
        for (auto& result : run(trip)) results.push_back(std::move(result));
        calls = calls.subspan(trip.size());
    }
    return results;
}

UniqueKeys::Opened UniqueKeys::open(db::Kind kind, const Table& table, const RunCalls& run) {
    sql::ControlSql control(kind, table.name());
    const db::Query locate(control.locate(sql::unique_keys_table));
    const auto found = std::move(run(std::array{db::Call{&locate, {}}}).front());
    const auto readable = as_bool(found.at(0, 1));
    if (readable != true) return {readable ? TableAccess::denied : TableAccess::missing};
    control.set_schema(as_text(found.at(0, 0)).value_or(""));
    const auto select_columns = control.dialect().catalog_columns(table);
    const auto columns = std::move(run(std::array{query::bind(select_columns, {})}).front());
    return {
        TableAccess::readable,
        std::make_shared<const UniqueKeys>(
            control, table, sql::read_catalog(columns.values, columns.columns, {}, 0))};
}

UniqueKeys::UniqueKeys(const sql::ControlSql& control, Table table, sql::Catalog catalog)
    : table_(std::move(table)),
      catalog_(std::move(catalog)),
      t_{control.dialect(), table_, catalog_},
      keys_(control),
      twins_(t_) {}

void UniqueKeys::load(
    const RunCalls& run, const db::Query& query, std::span<KeyState* const> states) const {
    std::vector<db::Call> calls;
    for (const auto* state : states) calls.push_back(call_for(query, state->record));
    const auto results = run_all(run, calls);
    for (std::size_t i = 0; i < states.size(); ++i) {
        auto found = decode(results[i]);
        KeyState loaded = found.empty() ? KeyState() : std::move(found.front());
        loaded.record.queue = std::move(states[i]->record.queue);
        loaded.record.key = std::move(states[i]->record.key);
        *states[i] = std::move(loaded);
    }
}

std::vector<KeyState> UniqueKeys::decode(const db::Result& records) const {
    std::vector<KeyState> states;
    for (std::size_t i = 0; i < records.rows(); ++i) {
        const auto row = records.row(i);
        states.push_back(
            {{.queue = as_text(row[0]).value_or(""),
              .key = as_text(row[1]).value_or(""),
              .revision = as_integer(row[2]).value_or(0),
              .job = decode_job(row[3], row[4]),
              .next = decode_job(row[5], row[6]),
              .next_due = loaded_time(row[7]),
              .held_until = loaded_time(row[8]),
              .window_end = loaded_time(row[9]),
              .check_at = loaded_time(row[10])}});
    }
    return states;
}

std::optional<TwinRef> UniqueKeys::decode_job(const Value& id, const Value& fingerprint) const {
    const auto text = as_text(id);
    if (!text) return std::nullopt;
    TwinRef job{*text, as_integer(fingerprint).value_or(0)};
    const auto* column = t_.find(Role::id);
    const auto number = parse_number<std::int64_t>(*text);
    if (number && column != nullptr && sql::is_integer(*column)) job.id = *number;
    return job;
}

void UniqueKeys::inspect(
    const RunCalls& run, std::span<const Lookup> lookups, Timestamp now, Locking locking) const {
    const auto& statement = locking == Locking::none ? twins_.find : twins_.lock;
    std::vector<db::Call> calls;
    for (const auto& lookup : lookups)
        calls.push_back(
            query::bind(statement, {.queue = lookup.queue, .now = now, .id = lookup.job.id}));
    const auto results = run_all(run, calls);
    for (std::size_t i = 0; i < lookups.size(); ++i)
        lookups[i].twin = decode_twin(results[i], lookups[i].job);
}

void UniqueKeys::inspect(
    const RunCalls& run, std::span<KeyState* const> states, Timestamp now) const {
    std::vector<Lookup> lookups;
    for (auto* state : states) {
        const auto& record = state->record;
        if (record.job) lookups.push_back({record.queue, *record.job, state->job});
        if (record.next) lookups.push_back({record.queue, *record.next, state->next});
    }
    inspect(run, lookups, now);
}

// An expired lease counts as running, because its length may be unknown and its holder alive.
Twin UniqueKeys::decode_twin(const db::Result& row, const TwinRef& job) const {
    if (row.rows() > 1)
        throw Error(ErrorCode::schema, "several rows have this id, but unique keys need unique ids")
            .at(table_.name(), "", job.id);
    if (row.rows() == 0) return {};
    Twin twin{
        .due_at = table_.time(Role::retry_after).decode(row.at(0, 3)),
        .fingerprint = static_cast<std::int64_t>(
            fingerprint_half(row.at(0, 4)) << 32U | fingerprint_half(row.at(0, 5)))};
    const auto state = static_cast<JobState>(as_integer(row.at(0, 0)).value_or(0));
    if (!fingerprints_match(twin.fingerprint, job.fingerprint) || state == JobState::done)
        twin.phase = Twin::Phase::gone;
    else if (state == JobState::dead || state == JobState::other || as_bool(row.at(0, 1)) != true)
        twin.phase = Twin::Phase::dead;
    else if (state == JobState::running || as_bool(row.at(0, 2)) == true)
        twin.phase = Twin::Phase::running;
    else
        twin.phase = Twin::Phase::waiting;
    return twin;
}

db::Call UniqueKeys::call_for(const db::Query& query, const KeyRecord& record) {
    db::Call call{&query, {}};
    call.parameters.push_back(record.queue);
    call.parameters.push_back(record.key);
    return call;
}

// A record with a follower has the check time 0, by which the index finds it.
db::Call UniqueKeys::save(const KeyRecord& record) const {
    auto call = call_for(keys_.save, record);
    call.parameters.push_back(record.revision);
    for (const auto& job : {record.job, record.next}) {
        call.parameters.push_back(job ? Value(rowq::to_string(job->id)) : Value());
        call.parameters.push_back(job ? job->fingerprint : 0);
    }
    for (const Timestamp time :
         {record.next_due, record.held_until, record.window_end,
          record.next ? Timestamp() : record.check_at})
        call.parameters.push_back(stored_time(time));
    return call;
}

db::Call UniqueKeys::remove_job(const Id& id) const {
    return query::bind(twins_.remove, {.id = id});
}

db::Call UniqueKeys::reschedule_job(const Id& id, Timestamp due) const {
    return query::bind(twins_.reschedule.value(), {.id = id, .due_at = due});
}

} // namespace rowq::detail::control
