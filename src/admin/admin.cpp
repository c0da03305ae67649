// Implements rowq::Admin by forwarding to the other files of this folder.
#include "admin/bulk_actions.hpp"
#include "admin/cancel.hpp"
#include "admin/doctor/doctor.hpp"
#include "admin/error_groups.hpp"
#include "admin/explain/explain.hpp"
#include "admin/job_list.hpp"
#include "admin/job_lookup.hpp"
#include "admin/limits.hpp"
#include "admin/live_state.hpp"
#include "admin/pause_and_activity.hpp"
#include "admin/queue_stats.hpp"
#include "admin/schedules.hpp"
#include "admin/source.hpp"

#include <rowq/admin.hpp>

#include <utility>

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
