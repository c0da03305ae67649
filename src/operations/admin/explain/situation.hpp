// A job can be held back for dozens of reasons, which come from different sources. Each source has a
// file of rules. A rule reads the job's Situation and appends its reason if that applies, and only
// decide_reasons() knows their precedence.
#pragma once

#include "operations/admin/explain/reasons.hpp"

#include <set>
#include <string>
#include <vector>

namespace rowq::detail::admin {

struct Subscriber {
    const WorkerInfo* process;
    const WorkerSubscription* subscription;
};

// The facts about one job, and the workers that could take it. The facts must outlive it.
struct Situation {
    explicit Situation(const JobFacts& gathered);

    [[nodiscard]] const JobInfo& job() const { return facts.job.value(); }
    [[nodiscard]] const LiveState::Running* heartbeat_of(const Id& id) const; // null if none has it

    // Parts of messages: "queue mail", " --queue mail" and "`rowq retry 7`".
    [[nodiscard]] std::string queue_phrase() const;
    [[nodiscard]] std::string queue_option() const;
    [[nodiscard]] std::string command(std::string_view arguments) const;
    [[nodiscard]] std::string command(std::string_view verb, const Id& id) const;

    const JobFacts& facts;
    std::vector<Subscriber> subscribers; // of the job's queue and kind, unless they are stopping
    std::set<std::string> other_kinds;   // that the queue's other subscribers handle
};

[[nodiscard]] std::string comma_list(const std::set<std::string>& names);
// Returns "2026-11-30 15:04:05Z".
[[nodiscard]] std::string time_in_seconds(Timestamp time);
// Leaves out the facts that have no value.
[[nodiscard]] Evidence known_facts(Evidence facts);

// The rules append to this list. One that returns true has found that no worker will take the job.
using Reasons = std::vector<Reason>;

// In ended_reasons.cpp.
bool add_absent(const Situation& at, Reasons& reasons);
bool add_finished(const Situation& at, Reasons& reasons);
bool add_excluded(const Situation& at, Reasons& reasons);
void add_recorded_decode_error(const Situation& at, Reasons& reasons);

// In history_reasons.cpp.
[[nodiscard]] Reason as_reason(Finding finding); // for the rules that the doctor has too
bool add_recorded_ending(const Situation& at, Reasons& reasons);
void add_history_of_missing(const Situation& at, Reason& missing);
void add_past_runs(const Situation& at, Reasons& reasons); // after all other rules
void add_starvation(const Situation& at, Reasons& reasons);

// In lock_reasons.cpp.
void add_waiting_holder(const Situation& at, Reasons& reasons);
void add_waiting_worker(const Situation& at, Reasons& reasons);
bool add_in_flight(const Situation& at, Reasons& reasons);
void add_self_deadlock(const Situation& at, Reasons& reasons);
void add_table_locks(const Situation& at, Reasons& reasons);
void add_row_lock(const Situation& at, Reasons& reasons);
void add_key_lock(const Situation& at, Reasons& reasons);

// In wait_reasons.cpp.
void add_missed_deadline(const Situation& at, Reasons& reasons);
void add_waits(const Situation& at, Reasons& reasons);
void add_failed_parents(const Situation& at, Reasons& reasons);
void add_delay(const Situation& at, Reasons& reasons);

// In queue_reasons.cpp.
void add_cancel_request(const Situation& at, Reasons& reasons);
void add_pause(const Situation& at, Reasons& reasons);
void add_key_pause(const Situation& at, Reasons& reasons);
void add_limit(const Situation& at, Reasons& reasons, const ReachedLimit& reached);
void add_fifo_head(const Situation& at, Reasons& reasons);
void add_jobs_ahead(const Situation& at, Reasons& reasons);

// In worker_reasons.cpp.
void add_rejections(const Situation& at, Reasons& reasons);
void add_unavailable_destination(const Situation& at, Reasons& reasons);
void add_read_only(const Situation& at, Reasons& reasons);
void add_unenforceable_limit(const Situation& at, Reasons& reasons);
void add_skipped(const Situation& at, Reasons& reasons);
void add_no_worker(const Situation& at, Reasons& reasons);
void add_unresponsive_workers(const Situation& at, Reasons& reasons);
void add_no_free_worker(const Situation& at, Reasons& reasons);
void add_worker_filter(const Situation& at, Reasons& reasons);
void add_row_security(const Situation& at, Reasons& reasons);
void add_batch_wait(const Situation& at, Reasons& reasons);
void add_running_suspects(const Situation& at, Reasons& reasons);
void add_crash_backoff(const Situation& at, Reasons& reasons);
void add_unknown_cause(const Situation& at, Reasons& reasons);
void add_ready(const Situation& at, Reasons& reasons);

} // namespace rowq::detail::admin
