#include "features/cron/scheduled_jobs.hpp"

#include "core/engine/claim/open_queue.hpp"
#include "core/engine/publish/plain_push.hpp"
#include "core/engine/publish/push_checks.hpp"
#include "core/foundation/base/json_object.hpp"
#include "core/foundation/base/stable_hash.hpp"
#include "core/foundation/base/value_conversions.hpp"
#include "core/storage/query/bind.hpp"
#include "core/storage/sql/schema/column_types.hpp"
#include "core/storage/sql/states/job_view.hpp"
#include "features/control/registry.hpp"
#include "features/cron/definition.hpp"
#include "features/cron/sql/schedules.hpp"

#include <rowq/job_info.hpp>

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>
#include <vector>

namespace rowq::detail::cron {

namespace {

class StoppedClock final : public Clock {
public:
    explicit StoppedClock(Timestamp time) : time_(time) {}
    [[nodiscard]] Timestamp now() const override { return time_; }

private:
    Timestamp time_;
};

// Any worker must be able to insert, although its description was written for consuming. So the catalog
// decides whether a column is really generated.
PushTarget schedule_target(
    db::Database& database, const TableSpec& table, const db::RunOptions& limits) {
    const auto& dialect = sql::dialect_for(database.kind());
    const auto statement = dialect.catalog_columns(table);
    const auto call = query::bind(statement, {});
    const auto rows = std::move(database.read({&call, 1}, limits).front());
    auto catalog = sql::read_catalog(rows.values, rows.columns, {}, 0);
    if (catalog.columns.empty())
        throw Error(
            ErrorCode::schema,
            fmt::format("there is no table {} in {}", table.name(), database.name()));
    if (!table.has(Role::payload) || catalog.find(table.column(Role::payload)) == nullptr)
        throw Error(
            ErrorCode::schema,
            "schedules need a table with a payload column, and a description that names it");
    auto description = table.as_declared();
    // The job's worker may read the headers although this process's description omits them.
    if (!table.has(Role::headers) && is_standard_table(catalog) &&
        catalog.find("headers") != nullptr && table.find_named("headers") == nullptr)
        add_column(description, Role::headers, "headers", true);
    for (auto& column : description.columns) column.infers_generated = column.generated;
    return {dialect, description, std::move(catalog)};
}

std::uint64_t payload_hash(const std::string& payload) { return stable_hash({payload}); }

} // namespace

JobTraits job_traits(const Schedule& schedule) {
    return {schedule.queue, payload_hash(schedule.payload)};
}

ScheduledJobs::ScheduledJobs(
    db::Database& database, TableSpec table, const workflow::PushEffectsByTable& effects,
    db::RunOptions limits)
    : database_(database),
      dialect_(sql::dialect_for(database.kind())),
      table_(std::move(table)),
      limits_(limits),
      target_(schedule_target(database, table_, limits)),
      effects_(effects(fitted_)) {
    for (auto* one : {&table_, &fitted_}) {
        one->match_columns(catalog_);
        claim::apply_time_precision(dialect_, catalog_, *one);
    }
}

void ScheduledJobs::check(const Schedule& schedule) const {
    const auto reject_if = [](bool is_wrong, std::string_view why) {
        if (is_wrong) throw Error(ErrorCode::invalid_config, why);
    };
    preflight::check_order_on_citus(database_, table_);
    check_destination(fitted_, false);
    check_payload(table_, encode_text_payload(schedule.payload).front());
    std::vector settings{settings_for(schedule, database_.timeline().wall_time())};
    const bool has_effects = effects_for(settings) != nullptr;
    reject_if(
        orders_by_key(table_.ordering()) && needs_value(Role::partition_key) &&
            !schedule.partition_key &&
            !schedule.columns.contains(table_.column(Role::partition_key)),
        "the table is ordered by key: give the schedule a partition key");
    reject_if(
        !table_.find(Role::id)->generated && !fitted_.id_format() && needs_value(Role::id),
        "a schedule cannot supply an id: describe the id column as generated or as a UUID");
    reject_if(
        schedule.columns.contains(table_.column(Role::id)),
        "all jobs of the schedule would have the same id: leave the id column out");
    reject_if(
        schedule.overlap == Overlap::skip && !learns_ids(),
        "the database does not report the ids of this table's new jobs: allow overlap");
    reject_if(
        has_effects && !learns_ids(),
        "the schedule's options need the ids of its jobs, which the database does not report: use an AUTO_INCREMENT or UUID id");
}

void ScheduledJobs::push(
    const Schedule& schedule, std::span<const Timestamp> runs, Timestamp now,
    const std::function<bool(const Insert&)>& transact) const try {
    check(schedule);
    const StoppedClock clock(now);
    const PublisherCore::EncodeJob encode = [&](std::size_t) {
        return encode_text_payload(schedule.payload);
    };
    Inserts inserts{{dialect_, fitted_}, statements_, clock, encode, {}};
    for (const auto run : runs) {
        inserts.settings.push_back(settings_for(schedule, run));
        // The deadline counts from the scheduled time, so a run that is made up late may be overdue.
        if (auto& expires = inserts.settings.back().options.expires; expires && run < now)
            *expires -= std::chrono::floor<std::chrono::milliseconds>(now - run);
    }
    const auto effects = effects_for(inserts.settings);
    inserts.needs_ids = effects != nullptr;

    std::optional<Id> last;
    PlainPush jobs(inserts, runs.size(), effects.get(), [&](std::size_t, const Id& id) {
        if (learns_ids()) last = id;
    });
    const bool committed = transact([&](db::Transaction& transaction) {
        last.reset();
        jobs.run(transaction, PlainPush::Commit::by_caller);
        if (!last && schedule.overlap == Overlap::skip)
            throw Error(
                ErrorCode::publish,
                "the server returned no id for the job: check that no trigger skips the row, or allow overlap");
        return last;
    });
    if (committed && effects) effects->committed();
} catch (const Error& error) {
    if (error.cause() == ErrorCause::missing_value)
        target_.report_missing_columns(schedule.queue, settings_for(schedule, now).options);
    throw;
}

std::shared_ptr<PushEffects> ScheduledJobs::effects_for(
    std::vector<Inserts::Settings>& settings) const {
    return effects_(settings, [this](const std::string& text) {
        const db::Query statement(text);
        return database_.read(std::array{db::make_call(statement)}, limits_).front();
    });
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
    // A worker of format 1 may have renamed the schedule since it pushed that job.
    return run &&
           (run->schedule == schedule.name || (!former.empty() && run->time == info.last_run));
}

Inserts::Settings ScheduledJobs::settings_for(const Schedule& schedule, Timestamp run) const {
    JsonMembers headers = split_json_object(schedule.headers).value();
    const auto add_if_stored = [&](const char* name, const std::string& value) {
        if (fitted_.has(Role::headers) || fitted_.is_header_column(name))
            headers.push_back({name, quote_json(value)});
    };
    add_if_stored(schedule_header, schedule.name);
    add_if_stored(scheduled_at_header, ScheduledRun{.time = run}.time_text());

    PushOptions options{.priority = schedule.priority, .expires = schedule.expires};
    if (!headers.empty()) options.headers = join_json_object(headers);
    if (!schedule.kind.empty()) options.kind = schedule.kind;
    if (schedule.partition_key) options.partition_key = *schedule.partition_key;
    for (const auto& [name, value] : schedule.columns)
        options.columns.emplace(name, target_.convert(name, value));
    return checked_settings(dialect_, fitted_, schedule.queue, options, 1, Clock());
}

bool ScheduledJobs::needs_value(Role role) const {
    const auto* column = table_.has(role) ? catalog_.find(table_.column(role)) : nullptr;
    return column != nullptr && !sql::is_filled_by_database(*column);
}

bool ScheduledJobs::learns_ids() const {
    const auto* column = catalog_.find(table_.column(Role::id));
    return dialect_.capabilities().insert_returning || fitted_.id_format() ||
           (column != nullptr && sql::is_sequence(*column));
}

} // namespace rowq::detail::cron
