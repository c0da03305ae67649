// Implements rowq::Admin, mostly by forwarding to the other files of this folder.
#include "admin/bulk_actions.hpp"
#include "admin/cancel.hpp"
#include "admin/doctor/doctor.hpp"
#include "admin/error_groups.hpp"
#include "admin/explain/explain.hpp"
#include "admin/job_list.hpp"
#include "admin/job_lookup.hpp"
#include "admin/limits.hpp"
#include "admin/live_state.hpp"
#include "admin/queue_stats.hpp"
#include "admin/schedules.hpp"
#include "admin/source.hpp"
#include "base/value_conversions.hpp"

#include <rowq/admin.hpp>

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace rowq::detail::admin { namespace {

[[noreturn]] void reject_argument(const Table& table, std::string_view text) {
    throw Error(ErrorCode::invalid_config, text).at(table.name(), "");
}

void check_pausable(const Table& table, const std::optional<std::string>& queue) {
    if (!queue) return;
    if (!table.has(Role::queue))
        reject_argument(table, "the table has no queue column: leave the queue out");
    if (queue->empty() || queue->size() > sql::max_shared_queue_bytes || !is_text_id(*queue))
        reject_argument(
            table, fmt::format(
                       "the queue's name must be UTF-8 text of 1 to {} bytes",
                       sql::max_shared_queue_bytes));
}

bool has_pause(control::SharedState& shared, const std::optional<std::string>& queue) {
    return std::ranges::count(shared.directives().pauses, queue, &Pause::queue) > 0;
}

// These do not touch the job table, so they work while a migration has it locked.
bool pause(db::Database& database, const Table& table, const std::optional<std::string>& queue) {
    check_pausable(table, queue);
    auto shared = require_shared_state(database, table, "pausing a queue");
    const bool was_paused = has_pause(shared, queue);
    shared.pause(queue.value_or("")); // restores its row or its record, if one is missing
    return !was_paused;
}

bool resume(db::Database& database, const Table& table, const std::optional<std::string>& queue) {
    check_pausable(table, queue);
    auto shared = require_shared_state(database, table, "resuming a queue");
    if (queue && has_pause(shared, std::nullopt))
        reject_argument(
            table, "the whole table is paused: resume it without naming a queue, and then pause "
                   "the queues that should stay paused");
    const bool was_paused = queue ? has_pause(shared, queue) : !shared.directives().pauses.empty();
    return shared.resume(queue.value_or("")) || was_paused;
}

std::vector<Activity> activity(
    const Target& target, const std::optional<std::string>& queue, std::chrono::minutes period) {
    using std::chrono::milliseconds, std::chrono::minutes;
    if (period < minutes(1) || period > sql::counter_retention)
        reject_argument(target.table, "the period of activity must be between 1 min and 24 h");
    const Timestamp last = std::chrono::floor<minutes>(target.now);
    const Timestamp first = last - period + minutes(1);
    auto counted = require_shared_state(target.database, target.table, "reading activity")
                       .counters(queue, first);
    std::vector<Activity> all;
    for (Timestamp minute = first; minute <= last; minute += minutes(1)) {
        const auto& c = counted[minute];
        all.push_back({minute, c.started, c.succeeded, c.retried, c.dead});
        if (c.waits == 0) continue;
        all.back().mean_wait = milliseconds(c.total_wait_ms / c.waits);
        all.back().max_wait = milliseconds(c.max_wait_ms);
    }
    return all;
}

}} // namespace rowq::detail::admin

namespace rowq {

namespace admin = detail::admin;

Admin::Admin(Broker& broker, const AnyTable& table, AdminOptions options)
    : source_(std::make_shared<const admin::Source>(
          broker, detail::Access::description(table), std::move(options))) {}

// Reading jobs.

TableInfo Admin::info() const { return admin::table_info(admin::JobTables(source_->open())); }

TableStats Admin::stats(const StatsOptions& options) const {
    return admin::table_stats(admin::JobTables(source_->open()), options);
}

JobPage Admin::list(const JobQuery& query) const {
    return admin::list_jobs(admin::JobTables(source_->open()), query);
}

std::optional<JobDetails> Admin::find(const Id& id) const {
    return admin::find_job(admin::JobTables(source_->open()), id);
}

std::vector<ErrorGroup> Admin::dead_by_error(const std::optional<std::string>& queue) const {
    return admin::error_groups(admin::JobTables(source_->open()), queue);
}

// Actions on many jobs.

std::int64_t Admin::retry_now(const JobFilter& filter, const BulkOptions& options) const {
    return admin::BulkActions(*source_, filter, options).retry_now();
}

std::int64_t Admin::cancel_all(const JobFilter& filter, const BulkOptions& options) const {
    return admin::BulkActions(*source_, filter, options).cancel();
}

std::int64_t Admin::remove_all(const JobFilter& filter, const BulkOptions& options) const {
    return admin::BulkActions(*source_, filter, options).remove();
}

std::int64_t Admin::redrive(
    const JobFilter& filter, const BulkOptions& options,
    const std::optional<std::string>& to) const {
    return admin::BulkActions(*source_, filter, options).redrive(to);
}

std::int64_t Admin::purge(
    std::chrono::milliseconds age, const JobFilter& filter, const BulkOptions& options) const {
    return admin::BulkActions(*source_, filter, options).purge(age);
}

// State that is shared with the workers.

std::vector<Activity> Admin::activity(
    const std::optional<std::string>& queue, std::chrono::minutes period) const {
    return admin::activity(source_->open(), queue, period);
}

std::vector<WorkerInfo> Admin::workers() const {
    return admin::require_shared_state(
               *source_->database(), source_->described(), "listing workers")
        .workers();
}

bool Admin::pause(const std::optional<std::string>& queue) const {
    return admin::pause(*source_->database(), source_->described(), queue);
}

bool Admin::resume(const std::optional<std::string>& queue) const {
    return admin::resume(*source_->database(), source_->described(), queue);
}

std::vector<Pause> Admin::pauses() const {
    return admin::read_pauses(*source_->database(), source_->described());
}

void Admin::set_limit(const Limit& limit) const {
    admin::set_limit(*source_->database(), source_->described(), limit);
}

bool Admin::declare_limit(const Limit& limit) const {
    return admin::declare_limit(*source_->database(), source_->described(), limit);
}

bool Admin::remove_limit(const std::string& queue, bool per_key) const {
    return admin::remove_limit(*source_->database(), source_->described(), queue, per_key);
}

std::vector<LimitStatus> Admin::limits() const {
    return admin::list_limits(*source_->database(), source_->described());
}

CancelResult Admin::cancel(const Id& id, std::chrono::milliseconds wait) const {
    return admin::cancel_job(admin::JobTables(source_->open()), id, false, wait);
}

CancelResult Admin::remove(const Id& id, std::chrono::milliseconds wait) const {
    return admin::cancel_job(admin::JobTables(source_->open()), id, true, wait);
}

// Diagnosis of one job.

Explanation Admin::explain(const Id& id) const {
    auto explanation = admin::explain(*source_, id);
    admin::explain_blocked_schedules(*source_, explanation);
    return explanation;
}

// Diagnosis of the database.

DoctorReport Admin::doctor(const DoctorOptions& options) const {
    return admin::doctor(*source_, options);
}
std::vector<StatementPlan> Admin::statements() const { return admin::statements(*source_); }

} // namespace rowq
