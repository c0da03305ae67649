// Starts from symptoms: finds the jobs that do not get done, and asks explain() for the cause. So a
// cause that no other check knows still yields a finding.
#include "core/foundation/runtime/deadline.hpp"
#include "core/storage/query/bind.hpp"
#include "operations/admin/doctor/examination.hpp"
#include "operations/admin/explain/explain.hpp"
#include "operations/admin/explain/reasons.hpp"
#include "operations/admin/held_keys.hpp"
#include "operations/admin/job_list.hpp"
#include "operations/admin/limits.hpp"
#include "operations/admin/scan_walker.hpp"
#include "operations/sql/explain.hpp"

#include <rowq/internal/text.hpp>

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>

namespace rowq::detail::admin {

namespace {

struct OldestJob {
    Id id;
    std::string queue;
    bool deferred = false;
    std::optional<Timestamp> due_since = {}; // empty if the table has no such time
};
using JobsByQueue = std::map<std::string, OldestJob>;

// Finds the oldest due job of every queue. In the claim index, that is the first of one of the queue's
// priorities, so the walk jumps over all others, and its cost does not depend on a queue's length.
class OldestJobs {
public:
    explicit OldestJobs(const JobTables& tables) : tables_(tables) {
        for (const auto& scan : sql::choose_scans(view_, JobState::due)) walk(scan);
    }

    JobsByQueue by_queue;
    bool complete = true;

private:
    using Key = std::vector<Value>;
    static constexpr std::int64_t rows_per_query = 200;
    static constexpr int max_jumps_per_queue = 20;
    static constexpr std::chrono::seconds max_time{20};

    void walk(const sql::JobScan& scan) {
        const bool can_jump = scan.by_queue || !view_.t.has(Role::queue);
        const std::size_t queue_size = scan.by_queue ? 1 : 0;
        std::optional<ScanWalker> walker;
        const auto start_after = [&](Key key) {
            walker.emplace(
                tables_, view_, scan,
                sql::conjunction(
                    {sql::has_base_state(view_, JobState::due), sql::matches_filter(view_, {})}),
                JobState::due, PageCursor{.key = std::move(key)});
        };
        std::map<std::string, int> jumps;
        for (start_after({}); !walker->finished();) {
            if (deadline_.has_passed() ||
                (scan.index == nullptr && walker->rows_read() > small_table_rows)) {
                complete = false;
                return;
            }
            const auto matches = walker->next(rows_per_query);
            if (matches.empty()) continue;
            add(matches);
            if (!can_jump) continue;
            Key key = matches.back().key;
            const auto queue = scan.by_queue ? as_text(key.front()).value_or("") : "";
            const bool has_enough = ++jumps[queue] > max_jumps_per_queue;
            key.resize(has_enough ? queue_size : scan.due_column.value_or(queue_size));
            if (key.empty()) return;
            start_after(std::move(key));
        }
    }

    void add(const std::vector<ScanWalker::Match>& matches) {
        std::vector<Id> ids;
        std::set<Id> deferred;
        for (const auto& match : matches) {
            if (match.id) ids.push_back(*match.id);
            if (match.id && match.state == JobState::deferred) deferred.insert(*match.id);
        }
        if (ids.empty()) return;
        const auto select = sql::select_due_times(view_.t, ids);
        const auto rows = tables_.read(select);
        const TableSpec& table = view_.t.table;
        const auto rank = [](const OldestJob& one) {
            return std::tie(one.deferred, one.due_since, one.id);
        };
        for (std::size_t i = 0; i < rows.rows(); ++i) {
            const Id id = query::decode_id(select, rows.at(i, 0)).value();
            OldestJob job{
                id, as_text(rows.at(i, 1)).value_or(table.null_queue()), deferred.contains(id),
                table.time(Role::due_at).decode(rows.at(i, 2))};
            if (!job.due_since) job.due_since = table.time(Role::created_at).decode(rows.at(i, 3));
            auto& oldest = by_queue.try_emplace(job.queue, job).first->second;
            if (rank(job) < rank(oldest)) oldest = std::move(job);
        }
    }

    const JobTables& tables_;
    const sql::JobView& view_ = tables_.view();
    const runtime::Deadline deadline_ = runtime::Deadline::after(max_time);
};

// What the workers of one queue report together, or those that handle one kind.
struct QueuePulse {
    QueuePulse(
        const LiveState& live, const std::string& queue,
        const std::optional<std::string>& kind = {}) {
        for (const auto& worker : live.workers) {
            for (const auto& subscription : worker.subscriptions) {
                const auto& kinds = subscription.kinds;
                if (kind && !kinds.empty() && std::ranges::count(kinds, *kind) == 0) continue;
                if (subscription.serves(queue)) add(worker, subscription);
            }
        }
    }

    bool has_workers = false;
    RecentOutcomes outcomes;
    bool all_failing = true; // the latest attempt of each worker
    std::optional<LiveState::Running> longest_running;

private:
    void add(const WorkerInfo& worker, const WorkerSubscription& subscription) {
        has_workers = true;
        const auto& own = subscription.outcomes;
        outcomes.succeeded_at = std::max(outcomes.succeeded_at, own.succeeded_at);
        outcomes.longest_run = std::max(outcomes.longest_run, own.longest_run);
        if (own.failed_job && own.failed_at > outcomes.failed_at) {
            outcomes.failed_job = own.failed_job;
            outcomes.failed_at = own.failed_at;
        }
        outcomes.failures += own.failures;
        all_failing &= own.failures > 0 || !own.succeeded_at;
        for (const auto& job : subscription.running) {
            if (!longest_running || job.started_at < longest_running->job.started_at)
                longest_running = {job, worker.name};
        }
    }
};

bool has_code(const Reason& reason, std::initializer_list<std::string_view> codes) {
    return std::ranges::count(codes, reason.code) > 0;
}

bool is_limit(const Reason& reason) {
    return has_code(reason, {"concurrency_limited", "rate_limited"});
}

// True if the job only waits for its turn in the queue.
bool is_wait_in_line(const Reason& reason) {
    return is_limit(reason) ||
           has_code(reason, {"backlog", "workers_busy", "jobs_ahead", "starved"});
}

// True if the job is known to be held up by something other than jobs before it.
bool is_obstacle(const Reason& reason) {
    return !is_wait_in_line(reason) && !reason.blocking_job &&
           !has_code(reason, {"worker_filter", "row_security", "ready", "unknown"});
}

std::optional<Timestamp> time_in(const Reason& reason, std::string_view name) {
    return parse_timestamp(fact_of(reason.evidence, name));
}

class ProgressCheck {
public:
    explicit ProgressCheck(Examination& exam) : exam_(exam) { refresh(); }

    void run() {
        if (auto policies = own_row_security(tables_->target()); !policies.empty())
            exam_.add(
                {"row_security",
                 Severity::warning,
                 "jobs may be hidden from this user, and so from the doctor and from its workers",
                 {{"policies", std::move(policies)}},
                 "run the doctor as the table's owner, add a policy, or give the user BYPASSRLS"});
        const auto earlier = find_old_jobs();
        const auto lease = unreported_lease();
        // Heartbeats lag, so a job that has just started may still look due. Whatever seems overdue is
        // therefore looked at again when the next heartbeats are in.
        if (!earlier.empty() || lease) {
            watch_limits(std::chrono::milliseconds(control::sync_interval) * 3 / 2);
            refresh();
            check_ages(earlier);
        }
        if (lease && lease == unreported_lease())
            add(
                {"orphaned_lease", Severity::warning,
                 "a job has a long lease, but no worker reports that it runs the job", *lease,
                 "unless another program is running it, clear its lease with SQL"});
        check_crash_loops();
        check_failing_processes();
        std::set<std::pair<std::string, std::optional<std::string>>> served;
        for (const auto& worker : live().workers) {
            for (const auto& one : worker.subscriptions)
                served.emplace(
                    one.queue, one.kinds.empty() ? std::nullopt : std::optional(one.kinds[0]));
        }
        for (const auto& [queue, kind] : served) {
            const QueuePulse pulse(live(), queue, kind);
            check_failures(queue, pulse);
            check_run_time(pulse);
        }
    }

private:
    static constexpr std::chrono::seconds max_explain_time{10}; // each job takes some dozen queries

    void refresh() { tables_ = std::make_unique<JobTables>(exam_.source().open()); }
    [[nodiscard]] const LiveState& live() const { return tables_->live(); }
    [[nodiscard]] Timestamp now() const { return tables_->target().now; }

    void add(Finding finding) { exam_.add_example(std::move(finding)); }

    // Since when a working queue has finished a job. That is long ago if its jobs take long.
    [[nodiscard]] Timestamp horizon(const QueuePulse& pulse) const {
        return now() - std::max<std::chrono::milliseconds>(
                           {max_age_, 2 * pulse.outcomes.longest_run, 2 * control::sync_interval});
    }

    [[nodiscard]] bool finishes_jobs(const QueuePulse& pulse) const {
        return pulse.outcomes.succeeded_at > horizon(pulse);
    }

    // A limit has room again for a moment whenever a job ends or a token arrives. So it counts as
    // reached if any of several readings finds it so.
    void watch_limits(std::chrono::milliseconds duration) {
        constexpr int readings = 15;
        const auto deadline = runtime::Deadline::after(duration);
        for (bool has_limits = true; !deadline.has_passed(); runtime::pause(duration / readings))
            has_limits = has_limits && note_reached_limits();
    }

    // Returns false if the table has no limits that this user can read.
    bool note_reached_limits() try {
        const auto limits = list_limits(exam_.database(), tables_->target().table);
        for (const auto& status : limits) {
            if (status.reached > 0) limited_queues_.insert(status.limit.queue);
        }
        return !limits.empty();
    } catch (const Error& error) {
        if (!control::is_unavailable(error)) throw;
        return false;
    }

    [[nodiscard]] std::vector<JobInfo> some_jobs(const JobFilter& filter, std::size_t limit) const {
        auto jobs = list_jobs(*tables_, {.filter = filter, .limit = limit}).jobs;
        std::erase_if(jobs, [](const JobInfo& job) { return !job.id; });
        return jobs;
    }

    // SQLite compares times as text, so a job in another format can look scheduled long after its time.
    void add_overdue_text_times(JobsByQueue& jobs) const {
        if (exam_.database().kind() != db::Kind::sqlite) return;
        for (const auto& job : some_jobs({.state = JobState::scheduled}, 1'000)) {
            if (job.due_at < now() - max_age_)
                jobs[job.queue] = {job.id.value(), job.queue, false, job.due_at};
        }
    }

    // check_keys() looks after those.
    void leave_out_held_jobs(JobsByQueue& jobs) const {
        HeldJobCounter counter(*tables_, false);
        for (const auto& [queue, job] : JobsByQueue(jobs)) {
            const auto split = job.deferred ? std::nullopt : counter.split(queue);
            if (!split) continue;
            const auto& due = split->due;
            if (!due.oldest_job || due.oldest > now() - max_age_)
                jobs.erase(queue);
            else
                jobs[queue] = {*due.oldest_job, queue, false, due.oldest};
        }
    }

    // The oldest due job of each queue, unless it is known to be young.
    [[nodiscard]] JobsByQueue find_old_jobs() {
        OldestJobs oldest(*tables_);
        if (!oldest.complete && !std::exchange(is_incomplete_, true))
            add(
                {"progress_unknown",
                 Severity::warning,
                 "the search for due jobs took too long, so a queue may be stalled unnoticed",
                 {},
                 "add the claim index if it is missing, and see \"rowq stats --exact\""});
        std::erase_if(oldest.by_queue, [&](const auto& one) {
            return one.second.due_since > now() - max_age_;
        });
        leave_out_held_jobs(oldest.by_queue);
        add_overdue_text_times(oldest.by_queue);
        return std::move(oldest.by_queue);
    }

    void check_ages(const JobsByQueue& earlier) {
        std::vector<OldestJob> jobs;
        for (const auto& [queue, job] : find_old_jobs()) {
            if (earlier.contains(queue)) jobs.push_back(job);
        }
        std::ranges::sort(jobs, {}, &OldestJob::due_since);
        const auto deadline = runtime::Deadline::after(max_explain_time);
        int warnings = 0;
        for (const auto& job : jobs) {
            if (deadline.has_passed())
                return add(
                    {"progress_unknown", Severity::warning,
                     "more queues have old jobs than can be explained quickly, so one may be stalled unnoticed",
                     about_queue(job.queue, {}), "see \"rowq stats\", or raise --max-due-age"});
            const auto cause = cause_of_delay(job, earlier.at(job.queue).id != job.id);
            const auto severity = severity_of(job, cause);
            if (severity) report(job, cause, *severity);
            if (severity == Severity::warning && ++warnings == sql::threshold::findings) return;
        }
    }

    // `has_moved`: another job was the queue's oldest a moment ago.
    [[nodiscard]] Reason cause_of_delay(const OldestJob& job, bool has_moved) const {
        const auto found = explain_present(exam_.source(), job.id, exam_.options());
        Reason first = found.reasons.front();
        const bool is_due = found.job && sql::base_state(found.job->state) == JobState::due;
        const bool has_started = !is_due && first.code != "invalid_time";
        const bool is_starting =
            has_moved && has_code(first, {"running", "row_locked", "key_held", "ready", "unknown"});
        if (has_started || is_starting)
            return {
                "backlog", "The queue moves, but its jobs wait long.",
                "Add workers, or raise --max-due-age."};
        // A job that waits its turn may also face an obstacle that will still be there afterwards.
        for (const auto& reason : found.reasons) {
            if (is_obstacle(reason)) return reason;
        }
        for (const auto& reason : found.reasons) {
            if (is_limit(reason)) return reason;
        }
        if (first.code == "ready") {
            first.code = "unknown";
            first.fix = "check that the queue's workers are running, and read their logs";
        }
        return first;
    }

    // Empty if nothing shows that the job is late.
    [[nodiscard]] std::optional<Severity> severity_of(
        const OldestJob& job, const Reason& cause) const {
        if (has_code(cause, {"dead", "cancelled", "expired"}) ||
            (cause.code == "running" && !live().available))
            return std::nullopt;
        if (!job.due_since && (is_wait_in_line(cause) || cause.blocking_job)) return std::nullopt;
        const bool is_limited =
            is_limit(cause) || (limited_queues_.contains(job.queue) &&
                                (is_wait_in_line(cause) || cause.code == "unknown"));
        // check_waits() tells whether the wait of the job before it can end.
        const bool is_intended = is_limited || live().pause_of(job.queue) != nullptr ||
                                 job.deferred || has_code(cause, {"batch_wait", "key_paused"}) ||
                                 is_behind_waiting_job(cause);
        return is_intended || may_be_a_batch(job, cause) ? Severity::info : Severity::warning;
    }

    // Jobs that were pushed together wait their turn, although nothing is wrong.
    [[nodiscard]] bool may_be_a_batch(const OldestJob& job, const Reason& cause) const {
        constexpr std::chrono::milliseconds longest =
            std::chrono::minutes(10); // as RowqJobsOverdue
        const auto patience = 10 * std::min(max_age_, longest / 10);
        return (has_code(cause, {"backlog", "workers_busy", "jobs_ahead"}) ||
                is_behind_working_head(cause)) &&
               job.due_since > now() - patience && finishes_jobs(QueuePulse(live(), job.queue));
    }

    // A head that has just started is still due, until a heartbeat reports it.
    [[nodiscard]] bool is_behind_working_head(const Reason& reason) const {
        if (reason.code != "behind_fifo_head" || !reason.blocking_job) return false;
        if (const auto found = live().running.find(*reason.blocking_job);
            found != live().running.end())
            return found->second.job.started_at > now() - max_age_;
        const auto head = find_job_summary(*tables_, *reason.blocking_job);
        return !head || head->state == JobState::due || head->state == JobState::running;
    }

    [[nodiscard]] bool is_behind_waiting_job(const Reason& reason) const {
        const auto job =
            reason.blocking_job ? find_job_summary(*tables_, *reason.blocking_job) : std::nullopt;
        return job && job->state == JobState::waiting;
    }

    // A locked_at column usually belongs to another framework, whose workers send no heartbeats.
    [[nodiscard]] std::optional<Evidence> unreported_lease() const {
        const auto* lease = tables_->target().table.find(Role::locked_until);
        if (lease == nullptr || lease->is_lease_start || !live().available) return std::nullopt;
        for (const auto& job : some_jobs({.state = JobState::running}, 100)) {
            if (live().running.contains(job.id.value())) continue;
            const auto reason =
                explain_present(exam_.source(), job.id.value(), exam_.options()).reasons.front();
            const auto until = time_in(reason, "leased_until").value_or(now());
            if (until <= now() + max_age_) break;
            return about_queue(
                job.queue, {{"job", rowq::to_string(job.id.value())},
                            {"leased until", format_timestamp(until) + "Z"}});
        }
        return std::nullopt;
    }

    // For tables without a history.
    // Such a job is hardly ever due, and each new process reports no failure.
    void check_crash_loops() {
        // By this attempt, a healthy job runs beside no other suspect.
        constexpr std::int64_t few_attempts = unmarked_crashes + 1;
        if (!live().available || !tables_->target().table.records_failures()) return;
        for (const auto& job : some_jobs({.state = JobState::running}, 100)) {
            if (job.attempt <= few_attempts || job.last_error ||
                exam_.has_found("crash_loop", "job", rowq::to_string(job.id.value())) ||
                QueuePulse(live(), job.queue).outcomes.failures > 0 ||
                finishes_jobs(QueuePulse(live(), job.queue, job.kind)))
                continue;
            add(
                {"crash_loop", Severity::warning,
                 "a job keeps starting without leaving an error, so it may be crashing its workers",
                 about_queue(
                     job.queue, {{"job", rowq::to_string(job.id.value())},
                                 {"attempt", std::to_string(job.attempt.value_or(0))}}),
                 "look for crashes and out-of-memory kills; cancel the job, or lower max_attempts"});
        }
    }

    [[nodiscard]] Evidence evidence_of(const OldestJob& job, const Reason& cause) const {
        auto evidence = about_queue(job.queue, {{"oldest job", rowq::to_string(job.id)}});
        if (job.due_since)
            evidence.emplace_back("due for", rounded_duration(now() - *job.due_since));
        evidence.emplace_back("cause", cause.code);
        evidence.emplace_back("explanation", cause.message);
        evidence.insert(evidence.end(), cause.evidence.begin(), cause.evidence.end());
        return evidence;
    }

    void report(const OldestJob& job, const Reason& cause, Severity severity) {
        Finding finding{
            "jobs_overdue", severity,
            fmt::format("a queue's oldest due job has waited long: cause {}", cause.code),
            evidence_of(job, cause), cause.fix};
        if (may_be_a_batch(job, cause)) {
            finding.message = "a queue has a backlog, which its workers are draining";
            finding.fix = "nothing, unless its jobs must start sooner: then add workers";
        }
        if (cause.code == "no_worker") {
            finding.code = cause.code;
            finding.message = "a queue has due jobs but no live worker";
        }
        if (const auto running = QueuePulse(live(), job.queue).longest_running)
            std::ranges::move(about_running(*running), std::back_inserter(finding.evidence));
        add(std::move(finding));
    }

    [[nodiscard]] Evidence about_running(const LiveState::Running& running) const {
        return {
            {"running job", rowq::to_string(running.job.id)},
            {"running on", running.worker},
            {"running for", rounded_duration(now() - running.job.started_at)}};
    }

    // A failed job is not due, so the search above misses it. A few failures in a row are chance, or
    // the retries of a few bad jobs.
    void check_failures(const std::string& queue, const QueuePulse& pulse) {
        if (exam_.has_found("jobs_failing", "queue", queue)) return;
        const auto& outcomes = pulse.outcomes;
        if (!outcomes.failed_job || outcomes.succeeded_at > outcomes.failed_at ||
            outcomes.failures < long_failure_streak || (finishes_jobs(pulse) && !pulse.all_failing))
            return;
        const auto job = find_job_summary(*tables_, *outcomes.failed_job);
        if (!job || (is_finished(job->state) && job->state != JobState::dead) ||
            (job->state != JobState::retrying && now() - outcomes.failed_at > problem_memory))
            return;
        auto evidence = about_queue(
            queue, {{"failures in a row", std::to_string(outcomes.failures)},
                    {"latest job", rowq::to_string(*outcomes.failed_job)}});
        if (job->last_error) evidence.emplace_back("error", error_summary(*job->last_error));
        add(
            {"jobs_failing", Severity::warning, "every recent attempt in a queue has failed",
             evidence,
             "fix the handler or what it depends on; see \"rowq errors\" and the workers' logs"});
    }

    // Needs no history, and also finds one bad process among the good ones of its host.
    void check_failing_processes() {
        for (const auto& worker : live().workers) {
            const auto host = worker.name.substr(0, worker.name.rfind(':'));
            for (const auto& one : worker.subscriptions) {
                if (!fails_alone(one) || exam_.has_found("host_failing", "host", host)) continue;
                auto evidence = about_queue(
                    one.queue, {{"host", host},
                                {"worker", worker.name},
                                {"failures in a row", std::to_string(one.outcomes.failures)}});
                const auto job = find_job_summary(*tables_, one.outcomes.failed_job.value());
                if (job && job->last_error)
                    evidence.emplace_back("error", error_summary(*job->last_error));
                add(
                    {"host_failing", Severity::warning,
                     "every job fails in one process, while others of its queue succeed", evidence,
                     "stop that process, and read its log"});
            }
        }
    }

    // Whether a peer with the same work was still succeeding at about the time of the latest failure.
    [[nodiscard]] bool fails_alone(const WorkerSubscription& one) const {
        const auto& own = one.outcomes;
        if (own.failures < long_failure_streak || !own.failed_job ||
            own.failed_at < now() - problem_memory)
            return false;
        const auto succeeds = [&](const WorkerSubscription& peer) {
            return peer.queue == one.queue && peer.kinds == one.kinds &&
                   peer.outcomes.failures == 0 &&
                   peer.outcomes.succeeded_at >
                       std::max(own.succeeded_at.value_or(Timestamp()), own.failed_at - max_age_);
        };
        return std::ranges::any_of(live().workers, [&](const WorkerInfo& worker) {
            return std::ranges::any_of(worker.subscriptions, succeeds);
        });
    }

    // Nothing tells a hung handler from a slow one, so this becomes a warning only much later.
    void check_run_time(const QueuePulse& pulse) {
        const auto& running = pulse.longest_running;
        if (!running || running->job.stuck || running->job.started_at > horizon(pulse)) return;
        const bool is_ancient = is_very_long(now() - running->job.started_at, exam_.options());
        add(
            {"long_running_job", is_ancient ? Severity::warning : Severity::info,
             "no job that has succeeded took nearly as long as this one, so its handler may hang",
             about_queue(running->job.queue, about_running(*running)),
             "if it hangs, cancel the job or restart its process, and set a timeout"});
    }

    Examination& exam_;
    const std::chrono::milliseconds max_age_ = exam_.options().max_due_age;
    std::unique_ptr<JobTables> tables_;
    std::set<std::string> limited_queues_; // their limits hold jobs back
    bool is_incomplete_ = false;           // a search for due jobs has given up
};

} // namespace

void check_progress(Examination& exam) {
    exam.require_table();
    try {
        ProgressCheck(exam).run();
    } catch (const Error& error) {
        if (error.code() == ErrorCode::closed) throw;
        exam.add(
            {"progress_unknown",
             Severity::warning,
             "the search for due jobs failed, so a queue may be stalled unnoticed",
             {{"error", reason_of(error)}},
             "remove the cause of the error, or try again"});
    }
}

} // namespace rowq::detail::admin
