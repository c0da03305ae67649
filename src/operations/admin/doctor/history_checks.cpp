// Chooses the records that RunRules judges. On a busy table, the newest records cover only seconds, and
// miss the rare kinds and the jobs that crash once per lease. So the newest records of each bad outcome
// name further subjects, and each subject's own records are then read through an index.
#include "core/engine/preflight/registration.hpp"
#include "core/foundation/runtime/deadline.hpp"
#include "operations/admin/doctor/examination.hpp"
#include "operations/admin/error_groups.hpp"
#include "operations/admin/explain/explain.hpp"
#include "operations/admin/explain/run_rules.hpp"
#include "operations/admin/history.hpp"

#include <algorithm>
#include <map>
#include <set>

namespace rowq::detail::admin {

namespace {

class HistoryCheck {
public:
    explicit HistoryCheck(Examination& exam) : exam_(exam) {}

    void run() {
        using enum RunOutcome;
        check_unrecorded_queues();
        const auto newest = read({.since = since_}, newest_records);
        if (newest.empty()) return;
        for (const auto& run :
             read({.outcomes = {redriven, deleted}, .since = since_}, newest_records))
            handled_at_.try_emplace(run.job, run.ended_at);
        for (auto& finding : rules_.judge_hosts(newest)) {
            bad_hosts_.insert(fact_of(finding.evidence, "host"));
            exam_.add_example(std::move(finding));
        }
        crashes_ = with_outcome(crashed);
        report(rules_.judge_crashes(crashes_));
        check_jobs(crashes_);
        for (const auto outcome : {interrupted, snoozed}) check_jobs(with_outcome(outcome));
        for (const auto outcome : {dead, expired}) check_endings(with_outcome(outcome));
        for (const auto outcome : {failed, dead}) check_kinds(with_outcome(outcome));
        check_kinds(newest);
    }

private:
    static constexpr std::size_t newest_records = 5'000, records_per_outcome = 1'000;
    static constexpr std::size_t jobs_per_outcome = 20, max_kinds = 200;
    static constexpr std::chrono::seconds max_time{10};

    [[nodiscard]] Runs read(RunFilter filter, std::size_t limit = runs_per_subject) {
        if (!deadline_.has_passed())
            return sample_history(tables_.target(), std::move(filter), limit).runs;
        exam_.skip("reading the history took too long, so only some kinds and jobs were examined");
        return {};
    }

    [[nodiscard]] Runs with_outcome(RunOutcome outcome) {
        return read({.outcomes = {outcome}, .since = since_}, records_per_outcome);
    }

    bool report(const std::optional<Finding>& finding) {
        if (finding) exam_.add_example(*finding);
        return finding.has_value();
    }

    // Whether an operator has redriven or deleted the job since. If the job was in a dead-letter queue, that
    // action's record belongs to that queue, and not to the queue of the run.
    [[nodiscard]] bool is_handled(const RunRecord& run) const {
        const auto found = handled_at_.find(run.job);
        return found != handled_at_.end() && found->second > run.ended_at;
    }

    // An old problem still matters while its job is going to run again.
    [[nodiscard]] bool still_matters(const RunRecord& latest) const {
        if (latest.outcome == RunOutcome::dead)
            return latest.ended_at > rules_.now - problem_memory && !is_handled(latest);
        const auto job = find_job_summary(tables_, latest.job);
        return job && !is_finished(job->state);
    }

    // The most frequent jobs come first: a crash's bystanders have no more records than its cause.
    void check_jobs(const Runs& sample) {
        std::map<Id, int> counts;
        std::vector<Id> jobs;
        for (const auto& run : sample) {
            if (++counts[run.job] == 1) jobs.push_back(run.job);
        }
        std::ranges::stable_sort(
            jobs, std::greater(), [&](const Id& job) { return counts.at(job); });
        jobs.resize(std::min(jobs.size(), jobs_per_outcome));
        for (const auto& job : jobs) {
            const auto runs = read({.job = job});
            if (const auto finding = rules_.judge_job(runs, crashes_);
                finding && still_matters(runs.front()))
                report(finding);
        }
    }

    void report_endings(
        std::optional<Finding> finding, const std::string& queue, const std::string& kind = {}) {
        if (!finding || exam_.has_found(finding->code, "queue", queue)) return;
        if (!kind.empty()) finding->evidence.emplace_back("kind", kind);
        finding->evidence = about_queue(queue, finding->evidence);
        report(finding);
    }

    // A queue is judged as a whole, and then kind by kind, because its other jobs can hide a rare kind.
    void check_endings(const Runs& sample) {
        using enum RunOutcome;
        std::set<std::pair<std::string, std::optional<std::string>>> subjects;
        for (const auto& run : sample) {
            subjects.emplace(run.queue, std::nullopt);
            if (!run.kind.empty()) subjects.emplace(run.queue, run.kind);
        }
        for (const auto& [queue, kind] : subjects) {
            auto runs = read(
                {.queue = queue,
                 .kind = kind,
                 .outcomes = {succeeded, dropped, dead, expired, redriven, deleted},
                 .since = since_});
            std::erase_if(runs, [&](const RunRecord& run) { return is_handled(run); });
            report_endings(rules_.judge_endings(runs), queue, kind.value_or(""));
        }
    }

    // Where the history is off, the workers' counters still tell how many jobs have died lately. They omit
    // expired jobs, which no worker need have claimed, so those are counted by their rows.
    void check_unrecorded_queues() {
        const auto settings = recorder_for(tables_.target())->settings();
        auto shared = require_shared_state(exam_.database(), tables_.target().table, "");
        for (const auto& queue : exam_.stats().queues) {
            const bool may_have_deaths =
                queue.dead.value > 0 || queue.expired.value > 0 || queue.workers > 0U;
            if (!may_have_deaths || settings.of(queue.queue).enabled == true) continue;
            const auto since = rules_.now - problem_memory;
            Endings endings;
            if (queue.expired.value > 0)
                endings.expired = count_expired_jobs(tables_, queue.queue, since);
            for (const auto& [minute, counted] : shared.counters(queue.queue, since)) {
                endings.done += counted.succeeded + counted.dropped;
                endings.dead += counted.dead;
            }
            report_endings(rules_.judge_endings(endings), queue.queue);
        }
    }

    void check_kinds(const Runs& sample) {
        for (const auto& run : sample) {
            if (!kinds_.emplace(run.queue, run.kind).second) continue;
            if (kinds_.size() > max_kinds)
                return exam_.skip(
                    "more queues and kinds have run than can be examined quickly, so only some were");
            check_kind({.queue = run.queue, .kind = run.kind});
        }
    }

    void check_kind(RunFilter kind) {
        using namespace std::chrono_literals;
        auto runs = read(kind);
        std::erase_if(runs, [&](const RunRecord& run) { return bad_hosts_.contains(run.host()); });
        if (const auto finding = rules_.judge_failures(runs)) {
            const auto latest = std::ranges::find_if(runs, is_failure, &RunRecord::outcome);
            if (still_matters(*latest)) report(finding);
        }
        if (!rules_.may_be_slow(runs) || report(rules_.judge_speed(runs, runs))) return;
        for (const auto age : {10min, 60min, 6 * 60min, 24 * 60min}) {
            kind.until = rules_.now - age;
            if (report(rules_.judge_speed(runs, read(kind)))) return;
        }
    }

    Examination& exam_;
    const JobTables tables_{exam_.target()};
    const RunRules rules_{tables_.target().now, exam_.options()};
    const Timestamp since_ = rules_.now - std::chrono::days(1);
    const runtime::Deadline deadline_ = runtime::Deadline::after(max_time);
    Runs crashes_;
    std::map<Id, Timestamp> handled_at_;                  // see is_handled()
    std::set<std::string> bad_hosts_;                     // their runs say nothing about a kind
    std::set<std::pair<std::string, std::string>> kinds_; // with their queues
};

} // namespace

void check_history(Examination& exam) {
    if (!exam.live().available) return; // check_control_tables() reports that
    const auto& table = exam.target().table.name();
    const auto access = control::Schema(exam.database(), table).locate(sql::history_table);
    if (access == control::TableAccess::readable) return HistoryCheck(exam).run();
    if (std::ranges::none_of(
            history_settings(exam.target()), [](const auto& one) { return one.enabled == true; }))
        return;
    if (access == control::TableAccess::denied)
        return exam.skip(
            "the database user may not read the history", sql::grant_reading(sql::history_table));
    exam.add(
        {"history_missing",
         Severity::warning,
         "the history is on, but rowq_history is missing or hidden from this user, so failing hosts and kinds go unnoticed",
         {},
         preflight::command_for("migrate", table)});
}

} // namespace rowq::detail::admin
