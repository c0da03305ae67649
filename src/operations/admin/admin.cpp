// Implements rowq::Admin. Its actions are here; it forwards reports to the other files of this folder.
#include "core/engine/preflight/topology.hpp"
#include "core/engine/publish/push_checks.hpp"
#include "core/foundation/base/uuid.hpp"
#include "core/foundation/base/value_conversions.hpp"
#include "core/foundation/runtime/deadline.hpp"
#include "core/storage/query/bind.hpp"
#include "core/storage/sql/claims/settlement.hpp"
#include "features/control/job_canceller.hpp"
#include "features/workflow/repairs.hpp"
#include "features/workflow/sql/workflow_queries.hpp"
#include "features/workflow/wake_pass.hpp"
#include "operations/admin/bulk_change.hpp"
#include "operations/admin/changed_keys.hpp"
#include "operations/admin/doctor/doctor.hpp"
#include "operations/admin/erasure.hpp"
#include "operations/admin/error_groups.hpp"
#include "operations/admin/explain/explain.hpp"
#include "operations/admin/history.hpp"
#include "operations/admin/job_list.hpp"
#include "operations/admin/job_tables.hpp"
#include "operations/admin/key_report.hpp"
#include "operations/admin/limits.hpp"
#include "operations/admin/pauses.hpp"
#include "operations/admin/queue_stats.hpp"
#include "operations/admin/schedules.hpp"
#include "operations/admin/source.hpp"
#include "operations/admin/workflows.hpp"
#include "operations/sql/bulk_actions.hpp"

#include <rowq/admin.hpp>

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace rowq::detail::admin { namespace {

using Effect = sql::CancelEffect;

// A request from an earlier call must not hit the job again after a redrive.
void withdraw_requests(const JobTables& tables, const Id& id) {
    if (std::ranges::count(tables.live().cancel_requests, id) == 0) return;
    const Target& target = tables.target();
    auto shared = require_shared_state(target.database, target.table, "cancelling a job");
    for (const auto& request : shared.directives().requests) {
        if (request.job == rowq::to_string(id)) shared.remove_request(request.id);
    }
}

// Updates the result of each job, which stays `requested` if it is in flight for longer than `wait`.
void request_and_wait(
    const Target& target, const control::JobCanceller& canceller, Effect effect,
    std::span<control::JobCanceller::Attempt> jobs, std::chrono::milliseconds wait) {
    using std::chrono::milliseconds;
    constexpr milliseconds retry_interval{50};
    if (jobs.empty()) return;
    auto shared = require_shared_state(
        target.database, target.table, "stopping a job that is running or locked");
    std::vector<control::CancelRequest> requests;
    for (const auto& job : jobs) {
        requests.push_back(
            {format_uuid(as_chars(generate_uuid())), rowq::to_string(job.id), effect,
             job.fingerprint});
        shared.add_request(requests.back());
    }
    const runtime::Stopwatch waiting;
    for (;;) {
        const auto waited = std::chrono::floor<milliseconds>(waiting.elapsed());
        bool in_flight = false;
        for (std::size_t i = 0; i < jobs.size(); ++i) {
            if (jobs[i].result != CancelResult::requested) continue;
            jobs[i].result = canceller.complete(requests[i], shared, target.now + waited);
            in_flight |= jobs[i].result == CancelResult::requested;
        }
        if (!in_flight || waited >= wait) return;
        runtime::pause(std::min(retry_interval, wait - waited));
    }
}

// Whether a job that has ended was cancelled, as far as the table's columns can tell.
bool was_cancelled(const JobTables& tables, const sql::JobView& view, const Id& id) {
    const auto jobs = read_job_infos(tables, view, {.ids = {id}}, 0);
    if (jobs.empty()) return false;
    const JobInfo& job = jobs.begin()->second;
    if (!view.t.table.records_failures()) return job.state == JobState::dead;
    return lifecycle::stored_state(
               job.state, job.last_error.value_or(""), view.t.table.has_dead_state()) ==
           lifecycle::State::cancelled;
}

// Implements Admin::cancel() and Admin::delete_job().
// Changes the job's row at once if no worker holds it. Otherwise stores a request, which makes the
// workers interrupt and release the job and never start it again. Whoever then finds the row free,
// this call or a worker, changes it and deletes the request.
CancelResult cancel_job(
    const JobTables& tables, const Id& given, bool deletes, std::chrono::milliseconds wait) {
    const Target& target = tables.target();
    const auto id = canonical_id(target, given);
    if (!id) return CancelResult::not_found;
    const auto effect = deletes ? Effect::remove : sql::cancel_effect(target.table);
    const sql::JobView view{
        target.table_sql()}; // without the heartbeats, which lag behind the locks
    const control::JobCanceller canceller(
        target.database, view, effect, transition_effects(target), recorder_for(target),
        target.database.lock_limits(default_lock_timeout));
    ChangedKeys keys(tables, deletes);
    keys.note(view.t, {&*id, 1});
    auto job = canceller.attempt(*id, 0, target.now);
    if (job.result != CancelResult::requested) {
        keys.announce();
        withdraw_requests(tables, job.result == CancelResult::not_found ? *id : job.id);
        return job.result;
    }

    // The job may end meanwhile, by its handler's outcome or by a worker that serves the request.
    request_and_wait(target, canceller, effect, {&job, 1}, wait);
    keys.announce();
    const auto result = job.result;
    if (result == CancelResult::finished && was_cancelled(tables, view, job.id))
        return CancelResult::cancelled;
    if (result != CancelResult::not_found) return result;
    return deletes || effect == Effect::discard ? CancelResult::deleted : CancelResult::finished;
}

workflow::Store workflow_store(const Target& target) {
    return {target.connection, clock_at(target), {}, target.table};
}

// Performs one action on many jobs: checks its arguments and chooses its statements.
// `source` and `options` must outlive it.
class BulkActions {
public:
    BulkActions(const Source& source, const JobFilter& filter, const BulkOptions& options)
        : source_(source),
          options_(options),
          tables_(source.open()),
          filter_{.state = filter.state},
          is_unfiltered_(
              !filter.all && !filter.state && !filter.queue && filter.ids.is_any() &&
              !filter.error && !filter.search && !filter.kind && !filter.fingerprint &&
              !filter.partition_key),
          inputs_{.now = tables_.target().now, .due_at = tables_.target().now} {
        if (options.limit && *options.limit < 0)
            throw tables_.invalid("the limit must not be negative");
        // An unset variable in a script must not select nearly every job.
        if (!filter.state && filter.ids.is_any() &&
            (filter.error == "" || filter.queue == "" || filter.search == "" || filter.kind == "" ||
             filter.partition_key == ""))
            throw tables_.invalid(
                "an empty error, queue, kind, key or search needs a state or ids as well");
        if (auto checked = tables_.checked(filter)) {
            filter_ = std::move(*checked);
            ids_ = std::exchange(filter_.ids, JobIds::any()).list();
        }
    }

    std::function<void(db::Transaction&)> with_locked_jobs; // see BulkChange

    std::int64_t retry_now() {
        if (filter_.state == JobState::waiting)
            throw tables_.invalid(
                "waiting jobs cannot be retried, because they must not run before their waits have ended");
        require_state(Event::retry_now, "retried (a redrive revives dead ones)");
        select_by_default(JobState::retrying);
        if (!tables_.target().table.has(Role::due_at))
            throw tables_.invalid("the table has no due_at column, so every queued job is due");
        const auto retried = run(Event::retry_now, [&](const sql::JobView& view) {
            return sql::retry_statements(view, filter_);
        });
        return retried + end_sleeps(options_.limit.value_or(INT64_MAX) - retried);
    }

    std::int64_t cancel() {
        require_filter("cancel");
        require_state(Event::cancel, "cancelled in bulk");
        const Target& target = tables_.target();
        const auto failure = query::failure_record(
            target.table, sql::failure_limits(target.table_sql()),
            {.time = target.now, .state = lifecycle::State::cancelled});
        inputs_.failure = failure.get();
        return run(Event::cancel, [&](const sql::JobView& view) {
            return sql::cancel_statements(view, filter_);
        });
    }

    std::int64_t move(const std::string& to) {
        require_state(Event::move, "moved (a redrive moves dead ones)");
        check_destination("", to);
        inputs_.destination = to;
        return run(Event::move, [&](const sql::JobView& view) {
            return sql::move_statements(view, filter_, to);
        });
    }

    std::int64_t remove() {
        require_filter("delete");
        if (filter_.state == JobState::running)
            throw tables_.invalid("running jobs cannot be deleted in bulk: delete them one by one");
        return run(Event::remove, [&](const sql::JobView& view) {
            return sql::delete_statements(view, filter_);
        });
    }

    std::int64_t redrive(const std::optional<std::string>& to) {
        require_filter("redrive");
        require_state(Event::redrive, "redriven");
        require_dead_jobs();
        if (to) check_destination("", *to);
        return redrive_in(tables_.view(), to);
    }

    std::int64_t redrive_from(const std::string& from, const std::optional<std::string>& to) {
        const Target& target = tables_.target();
        if (from.empty() || !is_text_id(from))
            throw tables_.invalid("the dead letter's name must be UTF-8 text, and not empty");
        if (filter_.state || filter_.queue)
            throw tables_.invalid(
                "a redrive from a dead letter takes its queued and dead jobs: name no state or queue in the filter");
        if (to) check_destination(from, *to);
        if (!target.table.has(Role::queue)) return redrive_from_table(from);
        if (!to && !target.table.has(Role::errors))
            throw tables_.invalid(
                "the table has no errors column that records where a dead letter came from: "
                "name the destination queue");
        filter_.queue = from;
        auto source = tables_.view();
        source.is_redrive_source = true;
        std::erase_if(source.running, [&](const RunningJob& job) { return job.queue != from; });
        return redrive_in(source, to);
    }

    std::int64_t purge(std::chrono::milliseconds age) {
        require_state(Event::prune, "purged");
        const JobState state = filter_.state.value_or(JobState::done);
        filter_.state = state;
        const Target& target = tables_.target();
        if (state != JobState::done)
            require_dead_jobs();
        else if (!target.table.keeps_done_jobs())
            throw tables_.invalid(
                "the table keeps no done jobs, because no processed_at or status is declared: name "
                "another state, such as dead, or declare the column if it exists");
        if (age.count() < 0) throw tables_.invalid("the age must not be negative");
        std::optional<Timestamp> ended_by;
        if (age.count() > 0) {
            if (!sql::records_end_time(tables_.view(), state))
                throw tables_.invalid(fmt::format(
                    "no column tells a job's age; declare {}, locked_at or created_at, "
                    "or pass an age of 0 to delete all {} jobs",
                    state != JobState::done ? "failed_at" : "processed_at",
                    rowq::to_string(state)));
            const auto since_1970 =
                std::chrono::floor<std::chrono::milliseconds>(target.now.time_since_epoch());
            ended_by = target.now - std::min(age, since_1970);
        }
        return run(Event::prune, [&](const sql::JobView& view) {
            return sql::delete_statements(view, filter_, ended_by);
        });
    }

private:
    using Event = lifecycle::Event;

    // Only an id selects a sleeping job. A sleep is a part of the job's work, unlike a backoff.
    std::int64_t end_sleeps(std::int64_t limit) {
        if (!ids_ || filter_.state || filter_.fingerprint) return 0;
        auto store = workflow_store(tables_.target());
        auto named = filter_;
        named.state = JobState::waiting;
        std::int64_t ended = 0;
        workflow::for_each_page(*ids_, [&](auto page) {
            named.ids = std::vector(page.begin(), page.end());
            for (const auto& job : read_job_infos(tables_, tables_.view(), named, 0)) {
                if (ended >= limit ||
                    !workflow::end_sleep(store, store.key_of(job.first), options_.dry_run))
                    continue;
                ++ended;
                if (options_.dry_run && options_.counted) options_.counted(job.first);
            }
        });
        if (ended > 0 && !options_.dry_run) source_.wake();
        return ended;
    }

    void require_filter(std::string_view action) const {
        if (!is_unfiltered_) return;
        throw tables_.invalid(fmt::format(
            "the filter has no condition: set one, or pass {{.all = true}} to {} all jobs",
            action));
    }

    void require_state(Event event, std::string_view action) const {
        const auto states = lifecycle::unclaimed_states_for(event);
        if (!filter_.state || std::ranges::count(states, *filter_.state) > 0) return;
        std::vector<std::string> names;
        for (const JobState state : states) names.emplace_back(rowq::to_string(state));
        throw tables_.invalid(
            fmt::format("only {} jobs can be {}", sql::joined(names, " or "), action));
    }

    // Jobs that are named by id may be in any state that the action applies to.
    void select_by_default(JobState state) {
        if (!filter_.state && ids_ && ids_->empty()) filter_.state = state;
    }

    // `from`: the dead letter that the jobs leave, or empty.
    void check_destination(const std::string& from, const std::string& to) const {
        const sql::JobView& home = tables_.view();
        if (!home.t.has(Role::queue))
            throw tables_.invalid("the table has no queue column: name no destination queue");
        if (to.empty()) throw tables_.invalid("the destination must not be empty");
        check_new_queue_name(to);
        if (to == from)
            throw tables_.invalid(
                "the destination must be a queue other than the dead-letter queue");
        const auto problem =
            preflight::problem_with_destination(tables_.target().database, home.t, from, to);
        if (!problem.empty())
            throw tables_.invalid(fmt::format(
                "\"{}\" cannot be the destination, because {}: name another queue", to, problem));
    }

    void require_dead_jobs() const {
        if (!tables_.target().table.has_dead_state())
            throw tables_.invalid(
                "the table has no failed_at column or dead status, so none of its jobs is dead: if "
                "the workers move them to a dead letter, redrive from there (--from), or delete them there");
    }

    std::int64_t redrive_from_table(const std::string& name) {
        const Target& target = tables_.target();
        if (preflight::is_job_table(target.database, target.table, name))
            throw tables_.invalid(
                "the dead-letter table is the job table itself: name another table");
        const auto table = target.table.named(name);
        auto catalog = require_table(target.database, table);
        catalog.indexes = read_indexes(target.database, table);
        return redrive_in({.t = {target.dialect, table, catalog}, .is_redrive_source = true}, {});
    }

    std::int64_t redrive_in(const sql::JobView& source, const std::optional<std::string>& to) try {
        select_by_default(JobState::dead);
        inputs_.destination = to.value_or("");
        return run(source, Event::redrive, [&](const sql::JobView& view) {
            return sql::redrive_statements(view, filter_, tables_.view().t, to.has_value());
        });
    } catch (const Error& error) {
        if (error.cause() != ErrorCause::duplicate) throw;
        const auto text = fmt::format(
            "a job in {} has the same unique key as an existing row: change or delete one",
            filter_.queue.value_or(source.t.table.name()));
        throw Error(error.code(), text, error.details()).at(tables_.target().table.name(), "");
    }

    std::int64_t run(Event event, BulkChange::Statements statements) {
        return run(tables_.view(), event, std::move(statements));
    }

    std::int64_t run(const sql::JobView& view, Event event, BulkChange::Statements statements) try {
        if (!ids_) return 0;
        BulkChange change(
            source_, tables_, options_, filter_, event, std::move(statements), inputs_);
        change.with_locked_jobs = with_locked_jobs;
        return change.run(view, *ids_);
    } catch (const Error& error) {
        throw error.at(tables_.target().table.name(), "");
    }

    const Source& source_;
    const BulkOptions& options_;
    JobTables tables_;
    JobFilter filter_; // without its ids
    bool is_unfiltered_;
    std::optional<std::vector<Id>> ids_; // std::nullopt: no job can match; no ids: any id does
    query::Inputs inputs_;
};

std::vector<std::string> redrive_from_step(
    const Source& source, const Id& id, const std::string& step, bool dry_run,
    const std::optional<std::string>& from) {
    auto store = workflow_store(source.open());
    const auto job = store.key_of(id);
    auto rewind = workflow::plan_rewind(store, workflow::Reader(store), job, step);
    const BulkOptions options{.dry_run = dry_run};
    BulkActions actions(source, {.ids = {id}}, options);
    actions.with_locked_jobs = [&](db::Transaction& in) {
        rewind = workflow::plan_rewind(store, workflow::Reader(store, &in), job, step);
        in.run(claim::effect_calls(rewind.changes));
    };
    if ((from ? actions.redrive_from(*from, {}) : actions.redrive({})) == 0)
        store.reject(fmt::format(
            "job {} is locked, or is not dead or cancelled: if it is in a dead letter, name that (--from), "
            "and if it is unfinished, cancel it first",
            printable(job)));
    return rewind.forgotten;
}

// Implements Admin::cancel_job_group() and Admin::cancel_with_children(). The queued jobs come first, or workers
// would only replace the running ones by them.
class WorkflowCanceller {
public:
    explicit WorkflowCanceller(const Source& source) : source_(source) {}

    CancelCounts cancel_job_group(const std::string& name, std::chrono::milliseconds wait) {
        store_.check_name("a job group", name);
        cancel_in_flight(cancel_queued(close_for_good(name)), wait);
        workflow::resolve_now(store_, {sql::owner::of(sql::owner::job_group, name)});
        source_.wake();
        return result_;
    }

    // Parents go first, so that none reacts to the end of its child, or pushes another.
    CancelCounts cancel_with_children(const Id& id, std::chrono::milliseconds wait) {
        workflow::Names generation{sql::owner::of(sql::owner::job, store_.key_of(id))};
        const auto own = cancel_job(JobTables(source_.open()), id, false, wait);
        result_.cancelled = own == CancelResult::cancelled || own == CancelResult::deleted ? 1 : 0;
        result_.requested = own == CancelResult::requested ? 1 : 0;
        std::set<std::string> family{generation.front()};
        while (!generation.empty()) {
            for (const auto& child :
                 workflow::children_of(store_, std::exchange(generation, {}), family)) {
                const bool is_group = child.starts_with(sql::owner::job_group);
                for (const auto& job : is_group ? close_for_good(sql::owner::subject(child))
                                                : workflow::Names{child}) {
                    if (family.insert(job).second) generation.push_back(job);
                }
                family.insert(child);
            }
            cancel_in_flight(cancel_queued(generation), wait);
        }
        if (own == CancelResult::not_found && family.size() == 1)
            store_.reject(
                "there is no job " + printable(rowq::to_string(id)), ErrorCode::not_found);
        source_.wake();
        return result_;
    }

private:
    // Returns the members to cancel, as owners.
    workflow::Names close_for_good(const std::string& name) {
        if (const auto group = workflow::Reader(store_).job_group(name);
            group.complete() && !group.cancelled)
            return {};
        store_.write(store_.close_job_group(name, ResultState::cancelled));
        workflow::Names members;
        for (const auto& owner :
             store_.read(sql::select_cancellable_members(store_.statements(), name)).values)
            members.push_back(as_text(owner).value_or(""));
        return members;
    }

    // Returns the members that are still unfinished.
    std::vector<Id> cancel_queued(std::span<const std::string> members) {
        constexpr std::size_t members_per_action = 1'000;
        std::vector<Id> skipped;
        while (!members.empty()) {
            const auto some = members.first(std::min(members.size(), members_per_action));
            members = members.subspan(some.size());
            workflow::Names jobs;
            for (const auto& owner : some) jobs.push_back(sql::owner::subject(owner));
            const auto count =
                BulkActions(source_, {.ids = std::vector<Id>(jobs.begin(), jobs.end())}, {})
                    .cancel();
            result_.cancelled += count;
            if (count == std::ssize(jobs)) continue;
            for (const auto& [owner, promise] :
                 workflow::Reader(store_).promises({some.begin(), some.end()})) {
                if (promise.state == ResultState::pending)
                    skipped.push_back(store_.id_of(sql::owner::subject(owner)));
            }
        }
        return skipped;
    }

    void cancel_in_flight(const std::vector<Id>& ids, std::chrono::milliseconds wait) {
        const sql::JobView view{target_.table_sql()};
        const auto effect = sql::cancel_effect(target_.table);
        const control::JobCanceller canceller(
            target_.database, view, effect, transition_effects(target_), recorder_for(target_),
            target_.database.lock_limits(default_lock_timeout));
        std::vector<control::JobCanceller::Attempt> jobs;
        for (const auto& id : ids) {
            auto job = canceller.look(id, 0, target_.now);
            if (job.result == CancelResult::finished || job.result == CancelResult::not_found)
                continue;
            job.result = CancelResult::requested;
            jobs.push_back(std::move(job));
        }
        request_and_wait(target_, canceller, effect, jobs, wait);
        workflow::Names ended;
        for (const auto& job : jobs) {
            if (job.result != CancelResult::requested)
                ended.push_back(sql::owner::of(sql::owner::job, rowq::to_string(job.id)));
        }
        result_.requested += std::ssize(jobs) - std::ssize(ended);
        for (const auto& [owner, promise] : workflow::Reader(store_).promises(ended)) {
            if (promise.state != ResultState::done) ++result_.cancelled;
        }
    }

    const Source& source_;
    const Target target_ = source_.open();
    workflow::Store store_ = workflow_store(target_);
    CancelCounts result_;
};

[[noreturn]] void reject_argument(const TableSpec& table, std::string_view text) {
    throw Error(ErrorCode::invalid_config, text).at(table.name(), "");
}

Timestamp first_minute_of(const Target& target, std::chrono::minutes period) {
    using std::chrono::minutes;
    if (period < minutes(1) || period > sql::counter_retention)
        reject_argument(target.table, "the period of activity must be between 1 min and 24 h");
    return std::chrono::floor<minutes>(target.now) - period + minutes(1);
}

}} // namespace rowq::detail::admin

namespace rowq {

namespace admin = detail::admin;

Admin::Admin(Broker& broker, const AnyTable& table)
    : source_(std::make_shared<const admin::Source>(broker, detail::Access::description(table))) {}

// Reading jobs.

TableInfo Admin::info() const { return admin::table_info(admin::JobTables(source_->open())); }

TableStats Admin::stats(const StatsOptions& options) const {
    return admin::table_stats(admin::JobTables(source_->open()), options);
}

KeyReport Admin::keys(const KeyQuery& query) const {
    return admin::key_report(admin::JobTables(source_->open()), query);
}

JobPage Admin::list(const JobQuery& query) const {
    JobQuery search = query;
    if (!search.progress) search.progress = [](std::int64_t) { return true; };
    return admin::list_jobs(admin::JobTables(source_->open()), search);
}

std::optional<JobDetails> Admin::show(const Id& id) const {
    return admin::find_job(admin::JobTables(source_->open()), id);
}

std::vector<ErrorGroup> Admin::error_groups(const JobFilter& filter) const {
    return admin::error_groups(admin::JobTables(source_->open()), filter);
}

// Workflows.

std::optional<JobWorkflow> Admin::workflow(const Id& id, std::size_t value_bytes) const {
    return admin::WorkflowReader(admin::JobTables(source_->open())).workflow_of(id, value_bytes);
}

JobGroupPage Admin::job_groups(const std::string& after, std::size_t limit) const {
    return admin::WorkflowReader(admin::JobTables(source_->open())).job_groups(after, limit);
}

std::optional<JobGroupDetails> Admin::show_job_group(const std::string& name) const {
    return admin::WorkflowReader(admin::JobTables(source_->open())).show_job_group(name);
}

CancelCounts Admin::cancel_job_group(
    const std::string& name, std::chrono::milliseconds wait) const {
    return admin::WorkflowCanceller(*source_).cancel_job_group(name, wait);
}

CancelCounts Admin::cancel_with_children(const Id& id, std::chrono::milliseconds wait) const {
    return admin::WorkflowCanceller(*source_).cancel_with_children(id, wait);
}

void Admin::remove_from_job_group(const std::string& name, const Id& member) const {
    auto store = admin::workflow_store(source_->open());
    detail::workflow::remove_from_job_group(store, name, member);
    source_->wake();
}

std::vector<std::string> Admin::redrive_from_step(
    const Id& id, const std::string& step, bool dry_run,
    const std::optional<std::string>& from) const {
    return admin::redrive_from_step(*source_, id, step, dry_run, from);
}

// Actions on many jobs.

std::int64_t Admin::retry_now(const JobFilter& filter, const BulkOptions& options) const {
    return admin::BulkActions(*source_, filter, options).retry_now();
}

std::int64_t Admin::cancel_all(const JobFilter& filter, const BulkOptions& options) const {
    return admin::BulkActions(*source_, filter, options).cancel();
}

std::int64_t Admin::move(
    const JobFilter& filter, const std::string& to, const BulkOptions& options) const {
    return admin::BulkActions(*source_, filter, options).move(to);
}

std::int64_t Admin::delete_all(const JobFilter& filter, const BulkOptions& options) const {
    return admin::BulkActions(*source_, filter, options).remove();
}

std::int64_t Admin::redrive(
    const JobFilter& filter, const BulkOptions& options,
    const std::optional<std::string>& to) const {
    return admin::BulkActions(*source_, filter, options).redrive(to);
}

std::int64_t Admin::redrive_from(
    const std::string& from, const JobFilter& filter, const BulkOptions& options,
    const std::optional<std::string>& to) const {
    return admin::BulkActions(*source_, filter, options).redrive_from(from, to);
}

std::int64_t Admin::purge(
    std::chrono::milliseconds age, const JobFilter& filter, const BulkOptions& options) const {
    return admin::BulkActions(*source_, filter, options).purge(age);
}

// State that is shared with the workers.

std::vector<Activity> Admin::activity(
    const std::optional<std::string>& queue, std::chrono::minutes period) const {
    const auto target = source_->open();
    using std::chrono::milliseconds, std::chrono::minutes;
    const Timestamp first = admin::first_minute_of(target, period);
    const Timestamp last = std::chrono::floor<minutes>(target.now);
    auto counted = admin::require_shared_state(target.database, target.table, "reading activity")
                       .counters(queue, first);
    std::vector<Activity> all;
    for (Timestamp minute = first; minute <= last; minute += minutes(1)) {
        const auto& c = counted[minute];
        all.push_back({minute, c.started, c.succeeded, c.retried, c.dead, c.dropped});
        if (c.waits == 0) continue;
        all.back().mean_wait = milliseconds(c.total_wait_ms / c.waits);
        all.back().max_wait = milliseconds(c.max_wait_ms);
    }
    return all;
}

std::vector<WorkerInfo> Admin::workers() const {
    return admin::require_shared_state(
               *source_->database(), source_->described(), "listing workers")
        .workers();
}

std::vector<WorkerInfo> Admin::lost_workers() const {
    return admin::require_shared_state(
               *source_->database(), source_->described(), "listing workers")
        .lost_workers();
}

bool Admin::pause(const std::optional<std::string>& queue, const PauseOptions& options) const {
    return admin::pause(*source_->database(), source_->described(), queue, options);
}

bool Admin::resume(
    const std::optional<std::string>& queue,
    const std::optional<std::string>& partition_key) const {
    return admin::resume(*source_->database(), source_->described(), queue, partition_key);
}

std::vector<Pause> Admin::pauses() const {
    return admin::read_pauses(*source_->database(), source_->described());
}

void Admin::set_limit(const Limit& limit) const {
    admin::set_limit(*source_->database(), source_->described(), limit);
}

bool Admin::delete_limit(
    const std::string& queue, bool per_partition_key,
    const std::optional<std::string>& partition_key) const {
    return admin::delete_limit(
        *source_->database(), source_->described(),
        {.queue = queue, .per_partition_key = per_partition_key, .partition_key = partition_key});
}

std::vector<LimitStatus> Admin::limits() const {
    return admin::list_limits(*source_->database(), source_->described());
}

CancelResult Admin::cancel(const Id& id, std::chrono::milliseconds wait) const {
    return admin::cancel_job(admin::JobTables(source_->open()), id, false, wait);
}

CancelResult Admin::delete_job(const Id& id, std::chrono::milliseconds wait) const {
    return admin::cancel_job(admin::JobTables(source_->open()), id, true, wait);
}

EraseReport Admin::erase(const EraseQuery& query) const {
    return admin::erase_jobs(*source_, query);
}

// The history of runs.

RunPage Admin::history(const RunQuery& query) const {
    return admin::read_history(source_->open(), query);
}

RunStatsReport Admin::run_stats(const RunStatsQuery& query) const {
    return admin::run_stats(source_->open(), query);
}

std::vector<HistorySettings> Admin::history_settings() const {
    return admin::history_settings(source_->open());
}

void Admin::set_history(const HistorySettings& changes) const {
    if (!changes.queue.empty()) admin::check_queue_name(source_->described(), changes.queue);
    admin::set_history(source_->open(), changes);
}

void Admin::reset_history(const std::string& queue) const {
    if (!queue.empty()) admin::check_queue_name(source_->described(), queue);
    admin::reset_history(source_->open(), queue);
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
