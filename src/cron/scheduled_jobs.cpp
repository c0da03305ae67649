#include "cron/scheduled_jobs.hpp"

#include "base/json_object.hpp"
#include "base/uuid.hpp"
#include "base/value_conversions.hpp"
#include "claim/file_lock/file_lock_claims.hpp"
#include "claim/open_queue.hpp"
#include "cron/definition.hpp"
#include "query/bind.hpp"
#include "sql/column_types.hpp"
#include "sql/job_view.hpp"
#include "sql/schedules.hpp"

#include <rowq/job_info.hpp>

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

namespace rowq::detail::cron {

namespace {

// Binary data must not be bound as text.
Value scheduled_payload(const std::string& payload) {
    return is_text_id(payload) ? Value(payload) : Value(copy_bytes(payload));
}

std::uint64_t payload_hash(const std::string& payload) { return claim::lock_number({payload}); }

} // namespace

JobTraits job_traits(const Schedule& schedule) {
    return {schedule.queue, payload_hash(schedule.payload)};
}

ScheduledJobs::ScheduledJobs(db::Database& database, TableSpec table, db::RunOptions limits)
    : database_(database),
      dialect_(sql::dialect_for(database.kind())),
      table_(std::move(table)),
      limits_(limits) {
    if (table_.sharded()) shards_ = std::make_shared<query::ShardMap>(database_, table_);
    const auto statement = dialect_.catalog_columns(table_);
    const auto call = query::bind(statement, {});
    const auto rows = std::move(database_.read({&call, 1}, limits_).front());
    catalog_ = sql::read_catalog(rows.values, rows.columns, {}, 0);
    if (catalog_.columns.empty())
        throw Error(
            ErrorCode::schema,
            fmt::format("there is no table {} in {}", table_.name(), database_.name()));
    if (!table_.has(Role::payload) || catalog_.find(table_.column(Role::payload)) == nullptr)
        throw Error(
            ErrorCode::schema,
            "schedules need a table with a payload column, and a description that names it");
    table_.match_columns(catalog_);
    claim::apply_time_precision(dialect_, catalog_, table_);
}

void ScheduledJobs::check(const Schedule& schedule) const {
    const auto reject_if = [](bool is_wrong, std::string_view why) {
        if (is_wrong) throw Error(ErrorCode::invalid_config, why);
    };
    reject_if(
        table_.has(Role::queue) && schedule.queue.empty(),
        "the table has a queue column: specify the schedule's queue");
    reject_if(
        !table_.has(Role::queue) && !schedule.queue.empty(),
        "the table's description has no queue column: leave the queue out");
    reject_if(
        !schedule.kind.empty() && !table_.has(Role::kind),
        preflight::missing_kind_column(dialect_, table_));
    reject_if(
        schedule.priority && !table_.has(Role::priority),
        "the table's description has no priority column: leave the priority out");
    reject_if(
        schedule.partition_key && !table_.keyed(),
        "the table's description has no partition_key column: leave the partition key out");
    reject_if(
        groups_by_key(table_.ordering()) && needs_value(Role::partition_key) &&
            !schedule.partition_key &&
            !schedule.columns.contains(table_.column(Role::partition_key)),
        "the table is ordered by key: give the schedule a partition key");
    reject_if(
        !table_.find(Role::id)->generated && !supplies_uuid(),
        "a schedule cannot supply an id: describe the id column as generated or as a UUID");
    reject_if(
        schedule.columns.contains(table_.column(Role::id)),
        "all jobs of the schedule would have the same id: leave the id column out");
    reject_if(
        schedule.overlap == Overlap::skip && !learns_ids(),
        "the database does not report the ids of this table's new jobs: allow overlap");
    for (const auto& [name, value] : schedule.columns)
        reject_if(
            catalog_.find(name) == nullptr, fmt::format("the table has no column \"{}\"", name));
    static_cast<void>(ColumnValues(table_, schedule.queue, push_options(schedule, {}), 1));
}

std::optional<Id> ScheduledJobs::insert(
    db::Transaction& transaction, const Schedule& schedule, std::span<const Timestamp> runs,
    Timestamp now) const {
    const auto shards = shards_ ? shards_->node_for_new_jobs().shards : std::vector<Shard>();
    if (shards_) // the schedule's row is on the coordinator
        shards_->require_two_phase_commit(query::run_in(transaction), shards.front());
    std::optional<Id> id;
    for (const auto run : runs) {
        auto options = push_options(schedule, run);
        if (needs_value(Role::created_at))
            options.columns.emplace(table_.column(Role::created_at), now);
        const auto uuid_text = supplies_uuid() ? format_uuid(as_chars(generate_uuid())) : "";
        if (!uuid_text.empty()) options.columns.emplace(table_.column(Role::id), uuid_text);

        const ColumnValues columns(table_, schedule.queue, options, 1);
        auto shape = columns.shape();
        shape.shards = shards;
        auto values = columns.of_job({scheduled_payload(schedule.payload)});
        if (needs_value(Role::attempt)) {
            shape.columns.push_back(table_.column(Role::attempt));
            values.emplace_back(std::int64_t{table_.first_attempt()});
        }
        const query::NewRow row{
            .priority = options.priority.value_or(0),
            .attempt = table_.first_attempt(),
            .status = table_.value(Status::pending),
            .headers = columns.headers(),
            .partition_key = schedule.partition_key ? Value(*schedule.partition_key) : Value(),
            .values = values};
        const auto statement = sql::insert_jobs({dialect_, table_}, shape);
        const auto due_at = table_.time(Role::due_at).round_due_time(now, now);
        const auto result = query::run_in(transaction)(query::bind(
            statement, {.queue = schedule.queue, .now = now, .due_at = due_at, .row = &row}));

        if (!uuid_text.empty())
            id = uuid_text;
        else if (learns_ids() && result.rows() > 0) // a trigger may have diverted the row
            id = query::decode_id(statement, result.at(0, 0));
    }
    if (!id && schedule.overlap == Overlap::skip)
        throw Error(
            ErrorCode::publish,
            "the server returned no id for the job: check that no trigger skips the row, or allow "
            "overlap");
    return id;
}

// Some tables reuse ids, so the row must also have the schedule's header or else its payload. A JSON
// column reformats the payload, which leaves only the id and the queue. A job in a queue that the
// schedule has not used counts as finished, because that may be a dead-letter queue.
bool ScheduledJobs::last_is_unfinished(
    const ScheduleInfo& info, std::span<const JobTraits> former, Timestamp now,
    Timestamp database_now) const {
    if (!info.last_job) return false;
    const auto& schedule = info.schedule;
    const sql::TableSql t{dialect_, table_, catalog_};
    const auto statement = sql::select_scheduled_job(t);
    std::vector<JobTraits> traits(former.begin(), former.end());
    traits.push_back(job_traits(schedule));
    db::Result row;
    for (const auto& one : traits) {
        const auto call =
            query::bind(statement, {.queue = one.queue, .now = now, .id = *info.last_job});
        row = std::move(database_.read({&call, 1}, limits_).front());
        if (row.rows() > 0) break;
    }
    if (row.rows() == 0) return false;
    const auto state = static_cast<JobState>(as_integer(row.at(0, 0)).value_or(0));
    if (!is_queued(state) && state != JobState::running) return false;
    if (sql::base_state(state) == JobState::scheduled && info.last_run > database_now) return false;
    if (!table_.has(Role::headers))
        return sql::value_kind(*t.find(Role::payload)) == ValueKind::json ||
               std::ranges::count(
                   traits, payload_hash(as_text(row.at(0, 2)).value_or("")),
                   &JobTraits::payload_hash) > 0;
    if (table_.is_header_column(schedule_header) || table_.is_header_column(scheduled_at_header))
        return true; // the headers column lacks them
    const auto run = ScheduledRun::from_headers(as_text(row.at(0, 1)).value_or(""));
    return run && run->schedule == schedule.name;
}

PushOptions ScheduledJobs::push_options(const Schedule& schedule, Timestamp run) const {
    JsonMembers headers;
    for (const auto& [name, value] : schedule.headers) headers.push_back({name, quote_json(value)});
    // The job's worker may read the headers although this process's description omits them.
    const bool has_undescribed_headers =
        !table_.has(Role::headers) && is_standard_table(catalog_) &&
        catalog_.find("headers") != nullptr && table_.find_named("headers") == nullptr;
    const auto add_if_stored = [&](const char* name, const std::string& value) {
        if (table_.has(Role::headers) || has_undescribed_headers || table_.is_header_column(name))
            headers.push_back({name, quote_json(value)});
    };
    add_if_stored(schedule_header, schedule.name);
    add_if_stored(scheduled_at_header, ScheduledRun{.time = run}.time_text());

    PushOptions options{.priority = schedule.priority};
    if (!options.priority && needs_value(Role::priority)) options.priority = 0;
    if (needs_value(Role::due_at)) options.delay = std::chrono::microseconds(0);
    if (has_undescribed_headers)
        options.columns.emplace("headers", join_json_object(headers));
    else if (!headers.empty())
        options.headers = join_json_object(headers);
    if (!schedule.kind.empty()) options.kind = schedule.kind;
    if (schedule.partition_key) options.partition_key = *schedule.partition_key;
    for (const auto& [name, value] : schedule.columns) options.columns.emplace(name, value);
    return options;
}

bool ScheduledJobs::needs_value(Role role) const {
    const auto* column = table_.has(role) ? catalog_.find(table_.column(role)) : nullptr;
    return column != nullptr && !sql::is_filled_by_database(*column);
}

// MySQL cannot return a UUID that a default has generated.
bool ScheduledJobs::supplies_uuid() const {
    const auto* column = catalog_.find(table_.column(Role::id));
    return table_.id_format() || (column != nullptr && sql::has_uuid_type(*column) &&
                                  (needs_value(Role::id) || !dialect_.returns_rows()));
}

bool ScheduledJobs::learns_ids() const {
    const auto* column = catalog_.find(table_.column(Role::id));
    return dialect_.returns_rows() || supplies_uuid() ||
           (column != nullptr && sql::is_sequence(*column));
}

} // namespace rowq::detail::cron
