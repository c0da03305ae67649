// Checks the control tables, and what they say about queues and workers.
#include "core/engine/preflight/registration.hpp"
#include "core/storage/query/bind.hpp"
#include "core/storage/sql/claims/fifo.hpp"
#include "features/control/installation.hpp"
#include "features/control/registry.hpp"
#include "features/cron/schedule_store.hpp"
#include "operations/admin/doctor/examination.hpp"
#include "operations/admin/explain/explain.hpp"
#include "operations/admin/explain/run_rules.hpp"

#include <rowq/internal/text.hpp>

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <map>
#include <stdexcept>

namespace rowq::detail::admin {

namespace {

// The queues with dead jobs that are searched for blocked FIFO groups, with one query each.
constexpr std::size_t max_fifo_queues = 50;

const LiveState& require_live_state(Examination& exam) {
    const auto& live = exam.live();
    if (!live.available)
        throw std::runtime_error("the control tables are missing, outdated or not readable");
    return live;
}

// A job that has been finished or deleted since is no problem any more.
bool is_current(const JobTables& tables, const WorkerProblem& problem) {
    if (!problem.job) return true;
    const auto job = find_job_summary(tables, *problem.job);
    return job && (!is_finished(job->state) || job->state == JobState::dead);
}

void report_worker_problems(Examination& exam) {
    struct Meaning {
        std::string_view code;
        Severity severity;
        const char* message;
    };
    constexpr std::array<Meaning, 7> meanings{
        {{"settlement_rejected", Severity::error,
          "the database rejects a job's outcome, so the job runs again even if it succeeded"},
         {"claim_rejected", Severity::error,
          "the database rejects a job's claim, so it cannot run"},
         {"destination_unavailable", Severity::error,
          "a relay's destination, an HTTP endpoint or a resident command is unavailable, so the jobs for it wait"},
         {"limit_unenforceable", Severity::error,
          "a worker cannot enforce a limit, so it starts no job of that queue"},
         {"history_unwritable", Severity::warning,
          "a worker cannot write the history, so its jobs finish without a record"},
         {"row_security", Severity::info, "a worker may not see every job"}}};
    const JobTables tables(exam.target());
    for (const auto& [code, severity, message] : meanings) {
        int reported = 0;
        for (const auto& worker : tables.live().workers) {
            for (const auto& problem : worker.problems) {
                if (problem.code != code || reported == sql::threshold::findings ||
                    !is_current(tables, problem))
                    continue;
                auto evidence = about_queue(
                    problem.queue.value_or(""),
                    {{"worker", worker.name}, {"error", problem.message}});
                if (problem.job) evidence.emplace_back("job", rowq::to_string(*problem.job));
                exam.add(
                    {problem.code, severity, message, evidence,
                     severity == Severity::info ? "" : "remove the cause of the error"});
                ++reported;
            }
        }
    }
}

void check_subscription(
    Examination& exam, const WorkerInfo& worker, const WorkerSubscription& subscription) {
    if (!subscription.error.empty())
        exam.add(
            {"claims_failing", Severity::error, "a worker's claims fail, so it runs no jobs",
             about_queue(
                 subscription.queue, {{"worker", worker.name}, {"error", subscription.error}}),
             "remove the cause of the error; the worker keeps trying"});
    int reported = 0;
    for (const auto& job : subscription.running) {
        if (!job.stuck || ++reported > sql::threshold::findings) continue;
        exam.add(
            {"stuck_job", Severity::warning,
             "a handler ignores its stop token, so it keeps its job and occupies a worker",
             about_queue(
                 job.queue, {{"job", rowq::to_string(job.id)},
                             {"worker", worker.name},
                             {"running for", age_text(exam.target().now - job.started_at)}}),
             "restart that process, and make the handler check its stop token"});
    }
}

// Returns the number of blocked FIFO groups that `table` has in the queue.
std::size_t report_dead_heads(Examination& exam, const TableSpec& table, const std::string& queue) {
    const auto& target = exam.target();
    const auto statement = sql::select_dead_heads({target.dialect, table, target.catalog});
    if (!statement) return 0;
    std::vector<query::ClaimedRow> heads;
    const query::Inputs inputs{.queue = queue, .subscription_queue = queue, .now = target.now};
    query::append_claimed(heads, *statement, query::fetch(target.database, *statement, inputs));
    heads.resize(std::min<std::size_t>(heads.size(), sql::threshold::findings));
    for (const auto& head : heads) {
        const auto id = rowq::to_string(head.content.id);
        auto evidence = about_queue(queue, {{"dead job", id}});
        if (table.ordered_by_key()) evidence.emplace_back("key", head.content.queue);
        exam.add(
            {"blocked_fifo_group", Severity::warning,
             "a dead job blocks its strict FIFO group, so the later jobs do not run", evidence,
             fmt::format(
                 "rowq redrive{0} {1}, or rowq delete{0} {1}", table_option(exam),
                 shell_operand(id))});
    }
    return heads.size();
}

// The description may not say whether subscriptions order jobs by key, but their heartbeats do.
bool is_strict_by_key(const LiveState& live, const std::string& queue) {
    return std::ranges::any_of(live.workers, [&](const WorkerInfo& worker) {
        return std::ranges::any_of(worker.subscriptions, [&](const WorkerSubscription& one) {
            return one.order == Ordering::key && one.serves(queue);
        });
    });
}

// Skipping runs beside a job that is at work is what the schedule asks for, unless it goes on and on.
void judge_scheduled_job(Examination& exam, const ScheduleInfo& info, const JobInfo& job) {
    constexpr std::int64_t few_failures = 3;
    const Timestamp now = exam.target().now;
    const auto id = info.last_job.value();
    Evidence evidence{
        {"schedule", info.schedule.name},
        {"job", id},
        {"state", std::string(to_string(job.state))}};
    if (job.attempt) evidence.emplace_back("attempt", std::to_string(*job.attempt));
    if (job.last_error) evidence.emplace_back("error", error_summary(*job.last_error));

    const auto gap = std::max(now, job.due_at.value_or(now)) - info.last_run.value_or(now);
    const bool is_delayed = sql::base_state(job.state) == JobState::scheduled;
    const bool skips = info.schedule.overlap == Overlap::skip &&
                       info.last_skipped > info.last_run && !is_finished(job.state);
    if (skips &&
        (is_delayed ? gap >= exam.options().max_due_age : is_very_long(gap, exam.options())))
        exam.add_example(
            {"schedule_blocked", Severity::warning,
             "a schedule skips every run, because its last job has not finished", evidence,
             fmt::format(
                 "see why with rowq explain{} {}; then retry or cancel that job",
                 table_option(exam), shell_operand(id))});
    else if (
        job.state == JobState::dead || job.state == JobState::expired ||
        (job.state == JobState::retrying && job.attempt > few_failures))
        exam.add_example(
            {"scheduled_job_failing", Severity::warning,
             "the latest job of a schedule keeps failing, or has ended without success", evidence,
             fmt::format(
                 "see rowq show{} {}; each attempt repeats what the handler does before it fails",
                 table_option(exam), shell_operand(id))});
}

} // namespace

std::string queue_option(const std::string& queue) {
    return queue.empty() ? "" : " --queue " + shell_word(queue);
}

// A user who may not read a feature's definitions counts as needing it. A test may be
// refused for other reasons: outdated control tables, or the columns that MariaDB misses in an insert.
bool lacks_privilege(const Examination& exam, const sql::FeaturePrivilege& needed) try {
    return !exam.is_permitted(needed.test) &&
           (needed.in_use.empty() || !exam.is_permitted(needed.in_use) ||
            exam.read(needed.in_use).rows() > 0);
} catch (const Error& error) {
    if (error.cause() != ErrorCause::read_only && (error.retryable() || error.sqlstate().empty()))
        throw;
    return false;
}

// Workers run without the control tables, so their absence is no warning.
void check_control_tables(Examination& exam) try {
    const std::string table = exam.described().table.name();
    control::Schema schema(exam.database(), table);
    const auto found = control::inspect(schema);
    if (found.gap.empty()) return;
    exam.add(
        {"control_tables",
         found.exists ? Severity::error : Severity::info,
         found.exists
             ? found.gap + ", so a worker that starts now runs no job"
             : "the control tables are missing or hidden from this user, so features such as pauses, limits or schedules are unavailable",
         {},
         preflight::command_for("migrate", table)});
} catch (const Error& error) {
    if (error.code() != ErrorCode::invalid_config) throw;
    exam.add(
        {"control_tables",
         Severity::error,
         "this version of rowq cannot use the control tables",
         {},
         error.text()});
}

// MySQL hides the tables on which a user has no privilege, so one visible table stands for all.
void check_feature_privileges(Examination& exam) {
    if (exam.database().kind() == db::Kind::sqlite) return;
    exam.require_table();
    control::Schema schema(exam.database(), exam.described().table.name());
    if (!control::inspect(schema).exists) return;
    std::map<std::string_view, std::vector<std::string>> grants;
    for (const auto& needed : sql::feature_privileges(exam.described(), schema.statements())) {
        if (lacks_privilege(exam, needed)) grants[needed.feature].push_back(needed.grant);
    }
    for (const auto& [feature, missing] : grants)
        exam.add_missing_privileges(
            Severity::warning,
            fmt::format("the database user lacks privileges that workers need for {}", feature),
            "for this user: " + sql::joined(missing, "; "));
}

void check_registration(Examination& exam) {
    preflight::RegistrationCheck registration(exam.database());
    auto findings = registration.check(exam.subscription().planned().table);
    // check_control_tables() reports that the user may not read the registration.
    const auto denied = std::erase_if(
        findings, [](const preflight::Finding& one) { return one.code == ErrorCode::schema; });
    if (denied > 0) exam.skip("the database user may not read the control tables");
    add_startup_findings(exam, "registration_conflict", findings);
}

void check_workers(Examination& exam) {
    const auto& live = require_live_state(exam);
    int unreadable = 0;
    for (const auto& worker : live.workers) {
        if (!worker.error.empty() && ++unreadable <= sql::threshold::findings)
            exam.add(
                {"unreadable_heartbeat",
                 Severity::warning,
                 "a heartbeat cannot be read, so its process does not count as a worker",
                 {{"worker", worker.name}, {"id", worker.id}, {"error", worker.error}},
                 "delete the row from rowq_workers, and check who may write to that table"});
        for (const auto& subscription : worker.subscriptions)
            check_subscription(exam, worker, subscription);
    }
    report_worker_problems(exam);
}

// Processes disagree during every deploy, so that is only information.
void check_declarations(Examination& exam) {
    const auto& workers = exam.live().workers;
    std::map<std::string, std::vector<std::string>> losers; // for every declared subject
    for (const auto& worker : workers) {
        if (worker.stopping) continue;
        for (const auto& [subject, digest] : worker.declarations) {
            auto& names = losers[subject];
            if (control::newest_declarer(workers, subject)->declarations.at(subject) != digest)
                names.push_back(worker.name);
        }
    }
    if (losers.empty()) return;
    const auto stored =
        require_shared_state(exam.database(), exam.described().table, "").declarations();
    for (const auto& [subject, names] : losers) {
        const auto& winner = control::newest_declarer(workers, subject)->name;
        if (!names.empty())
            exam.add_example(
                {"declarations_differ",
                 Severity::info,
                 "live processes disagree on a limit, a schedule or a death hook, and the one that has started last wins",
                 {{"declaration", subject},
                  {"winner", winner},
                  {"others", sql::joined(names, ", ")}},
                 "unless a deploy is under way, give all processes the same declaration"});
        if (!stored.contains(subject))
            exam.add_example(
                {"declaration_overridden",
                 Severity::info,
                 "a declared limit or schedule does not apply, because an operator has overridden it or its row is gone",
                 {{"declaration", subject}, {"declared by", winner}},
                 "to end an override, run \"rowq limit --delete\" with the limit's --queue, or \"rowq schedule delete NAME\""});
    }
}

// A pause is deliberate, but easily forgotten.
void check_pauses(Examination& exam) {
    for (const auto& pause : require_live_state(exam).pauses) {
        const auto name = pause.queue.value_or("");
        const auto now = exam.target().now;
        auto evidence = about_queue(name, {{"paused for", age_text(now - pause.since)}});
        if (pause.until) evidence.emplace_back("ends in", age_text(*pause.until - now));
        if (pause.by_handler) evidence.emplace_back("paused by", "a handler");
        const bool is_stuck = pause.by_handler && pause.since < now - long_hold;
        exam.add(
            {"queue_paused", is_stuck ? Severity::warning : Severity::info,
             pause.queue ? "a queue is paused" : "the table is paused", evidence,
             "rowq resume" + queue_option(name) + table_option(exam)});
    }
}

constexpr std::size_t max_schedules = 1'000;

// A schedule stays due while it fails, so the failing ones are among those with the earliest runs.
void check_schedules(Examination& exam) {
    auto& database = exam.database();
    cron::ScheduleStore store(
        database, exam.described().table.name(), database.lock_limits(std::chrono::seconds(2)));
    const auto access = store.locate();
    if (access == control::TableAccess::denied)
        return exam.skip("the database user may not read the schedules", store.grants());
    if (access == control::TableAccess::missing) return;
    std::size_t examined = 0;
    for (const auto& run : store.upcoming(max_schedules)) {
        const auto found = store.find(run.name).found;
        if (found.empty()) continue;
        if (found.front().info.retired) {
            exam.add_example(
                {"schedule_retired",
                 Severity::warning,
                 "a schedule has stopped, because no running process declares it",
                 {{"schedule", run.name}},
                 fmt::format(
                     "start the program that declares it or, if it is gone for good, run: rowq schedule delete{} {}",
                     table_option(exam), shell_operand(run.name))});
            continue;
        }
        if (++examined > sql::threshold::findings) break;
        const auto& error = found.front().info.error;
        if (!error.empty())
            exam.add(
                {"schedule_failing",
                 Severity::warning,
                 "a schedule cannot enqueue its job",
                 {{"schedule", run.name}, {"error", error}},
                 "remove the cause of the error, or replace the schedule with: rowq schedule add"});
        else if (run.due_in.count() < 0 && -run.due_in >= exam.options().max_due_age)
            exam.add(
                {"schedule_overdue",
                 Severity::warning,
                 "a schedule is due, but no process enqueues its job",
                 {{"schedule", run.name}, {"due for", age_text(-run.due_in)}},
                 found.front().info.declared
                     ? "start a worker whose code or configuration declares the schedule"
                     : "start a worker for this table, as with: rowq work --exec COMMAND"});
    }
}

void check_scheduled_jobs(Examination& exam) {
    cron::ScheduleStore store(exam.database(), exam.described().table.name(), {});
    if (store.locate() != control::TableAccess::readable) return; // check_schedules() says why
    const auto schedules = store.page("", max_schedules).found;
    if (schedules.size() == max_schedules)
        exam.skip("only the jobs of the first 1000 schedules were examined");
    if (schedules.empty()) return;
    const JobTables tables(exam.target());
    for (const auto& stored : schedules) {
        const auto& info = stored.info;
        if (info.paused() || info.retired || !info.last_job) continue;
        // The table may have given the id to another job since.
        const auto job = find_job_summary(tables, *info.last_job);
        if (job && (job->kind.empty() || job->kind == info.schedule.kind))
            judge_scheduled_job(exam, info, *job);
    }
}

void check_fifo_groups(Examination& exam) {
    const TableSpec& described = exam.subscription().planned().table;
    if (!described.has_dead_state()) return;
    std::size_t searched = 0, blocked = 0;
    for (const auto& queue : exam.stats().queues) {
        const auto queued = queue.due.value + queue.deferred.value + queue.scheduled.value +
                            queue.retrying.value + queue.waiting.value + queue.held.value;
        if (queue.dead.value + queue.cancelled.value + queue.expired.value == 0 || queued == 0)
            continue;
        TableSpec table = described;
        if (table.keyed() && is_strict_by_key(exam.live(), queue.queue))
            table.order_by_key(FifoOrder::strict);
        if (!table.dead_head_blocks()) continue;
        if (++searched > max_fifo_queues)
            return exam.skip("more queues have dead jobs than can be examined quickly");
        blocked += report_dead_heads(exam, table, queue.queue);
        if (blocked >= std::size_t{sql::threshold::findings}) return;
    }
}

} // namespace rowq::detail::admin
