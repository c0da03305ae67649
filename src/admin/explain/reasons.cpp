#include "admin/explain/reasons.hpp"

#include "base/value_conversions.hpp"
#include "sql/text.hpp"

#include <rowq/text.hpp>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <set>
#include <utility>

namespace rowq::detail::admin {

namespace {

// Returns "2026-11-30 15:04:05Z".
std::string time_in_seconds(Timestamp time) {
    const auto text = format_timestamp(time);
    return text.substr(0, text.find('.')) + "Z";
}

// Leaves out the facts that have no value.
Evidence known_facts(Evidence facts) {
    std::erase_if(facts, [](const auto& fact) { return fact.second.empty(); });
    return facts;
}

std::string comma_list(const std::set<std::string>& names) {
    constexpr std::size_t max_bytes = 300;
    return shortened(fmt::format("{}", fmt::join(names, ", ")), max_bytes);
}

// The name that differs from `wanted` only by case or a typing error, or "".
std::string similar_name(const std::string& wanted, const std::set<std::string>& names) {
    constexpr std::size_t max_bytes = 255; // the comparison takes quadratic time
    std::string nearest;
    std::size_t bound = std::min<std::size_t>((wanted.size() + 1) / 3, 3) + 1;
    for (const auto& name : names) {
        if (std::max(name.size(), wanted.size()) > max_bytes) continue;
        const auto distance = edit_distance(sql::lower(wanted), sql::lower(name));
        if (distance >= bound) continue;
        bound = distance;
        nearest = name;
    }
    return nearest;
}

// Recognizes the messages of rowq's own codecs. Those of custom codecs look like any other failure.
bool is_decode_error(std::string_view error) {
    constexpr std::array<std::string_view, 6> prefixes{
        "[json.exception.",         "the payload is ",   "the column is NULL",
        "the column's content can", "a column's number", "the custom fetch query returned no row"};
    return std::ranges::any_of(prefixes, [&](auto prefix) { return error.starts_with(prefix); });
}

// Returns, for example, "session 4711" or "a transaction, probably that of session 4711,".
std::string holder_name(const HeldLock& lock) {
    if (lock.holders.empty()) return "another session";
    const auto& holder = lock.holders.front();
    const auto name =
        holder.session.empty() ? "a prepared transaction" : "session " + holder.session;
    return holder.certain ? name : "another session, probably " + name;
}

Evidence holder_evidence(const HeldLock& lock, Evidence facts = {}) {
    if (lock.holders.empty()) return facts;
    const auto& holder = lock.holders.front();
    std::set<std::string> others;
    for (const auto& other : lock.holders) {
        if (other.session != holder.session && !other.session.empty()) others.insert(other.session);
    }
    facts.insert(
        facts.end(), {{"pid", holder.session},
                      {"prepared_transaction", holder.prepared},
                      {"age", holder.age ? rounded_duration(*holder.age) : ""},
                      {"user", holder.user},
                      {"client", holder.client},
                      {"state", holder.state},
                      {"query", holder.query},
                      {"mode", holder.mode},
                      {"waits_for", holder.blocked_by},
                      {holder.certain ? "other_holders" : "other_candidates", comma_list(others)}});
    return known_facts(std::move(facts));
}

// Appends the statement that ends the holder to `advice`.
std::string or_terminate(const HeldLock& lock, const std::string& advice) {
    if (lock.holders.empty() || lock.holders.front().terminate.empty()) return advice + ".";
    const auto& holder = lock.holders.front();
    // The name of a prepared transaction could end the command early, and start another.
    if (holder.terminate.find('`') != std::string::npos) return advice + ".";
    return fmt::format(
        "{}, or {}end it with `{}`.", advice, holder.certain ? "" : "verify the holder and ",
        holder.terminate);
}

constexpr std::size_t max_named_waits = 5;

// Converts the text of an id to the type of another id from the same table.
Id id_like(const Id& example, const std::string& text) {
    const auto number = parse_number<std::int64_t>(text);
    return number && std::holds_alternative<std::int64_t>(example) ? Id(*number) : Id(text);
}

// Builds the reasons for one job. Each add_*() method appends its reason only if it applies.
class ReasonList {
public:
    explicit ReasonList(const JobFacts& facts);
    [[nodiscard]] std::vector<Reason> decide() &&;

private:
    struct Subscriber {
        const WorkerInfo* process;
        const WorkerSubscription* subscription;
    };

    // Jobs that no worker will take. These return whether they applied.
    bool add_absent();
    bool add_finished();
    bool add_excluded();
    bool add_in_flight();

    void add_missing();
    void add_kept_result(const JobResult& result);
    void add_failed_parents();
    void add_dead(bool moved);
    void add_recorded_decode_error();
    void add_cancel_request();
    void add_rejections();
    void add_unavailable_destination();
    void add_read_only();
    void add_unresponsive_workers();
    void add_unenforceable_limit();
    void add_row_security();
    void add_unknown_cause();
    void add_batch_wait();
    void add_self_deadlock();
    void add_lease(Timestamp until, const LiveState::Running* running);
    void add_delay();
    void add_waits();
    void add_wait(const JobWait& wait);
    void add_group_wait(const GroupStatus& group);
    void add_pause();
    void add_limit(const ReachedLimit& reached);
    void add_table_locks();
    void add_skipped();
    void add_row_lock();
    void add_key_lock();
    void add_fifo_head();
    void add_no_worker();
    void add_unknown_kind();
    void add_no_free_worker();
    void add_worker_filter();
    void add_jobs_ahead();
    void add_ready();

    [[nodiscard]] const JobInfo& job() const { return facts_.job.value(); }
    [[nodiscard]] const LiveState::Running* heartbeat_of(const Id& id) const;
    [[nodiscard]] const WorkerProblem* problem_of_all(std::string_view code) const;
    [[nodiscard]] bool is_in_dead_letter() const;
    [[nodiscard]] bool is_claimed() const;
    [[nodiscard]] std::string queue_phrase() const;
    [[nodiscard]] std::string queue_option() const;
    [[nodiscard]] std::string command(std::string_view arguments) const;
    [[nodiscard]] std::string command(std::string_view verb, const Id& id) const;

    const JobFacts& facts_;
    std::vector<Subscriber> subscribers_; // of the job's queue and kind, unless they are stopping
    std::set<std::string> other_kinds_;   // that the queue's other subscribers handle
    std::vector<Reason> reasons_;
};

ReasonList::ReasonList(const JobFacts& facts) : facts_(facts) {
    for (const auto& worker : facts.live.workers) {
        for (const auto& subscription : worker.subscriptions) {
            if (!facts.job || worker.stopping || !subscription.serves(facts.job->queue)) continue;
            const auto& kinds = subscription.kinds;
            if (kinds.empty() || std::ranges::count(kinds, facts.job->kind) > 0)
                subscribers_.push_back({&worker, &subscription});
            else
                other_kinds_.insert(kinds.begin(), kinds.end());
        }
    }
}

std::vector<Reason> ReasonList::decide() && {
    if (add_absent() || add_finished()) return std::move(reasons_);
    add_cancel_request();
    add_rejections();
    add_self_deadlock();
    if (add_in_flight() || add_excluded()) {
        add_table_locks();
        add_read_only();
        return std::move(reasons_);
    }
    add_unavailable_destination();
    // A head that is merely due waits for the same things as this job, so those come first.
    const bool head_is_due = facts_.fifo_head && facts_.fifo_head->job.state == JobState::due;
    add_waits();
    add_delay();
    add_pause();
    add_table_locks();
    add_read_only();
    add_unenforceable_limit();
    add_skipped();
    add_row_lock();
    add_key_lock();
    if (!head_is_due) add_fifo_head();
    for (const auto& reached : facts_.limits) add_limit(reached);
    add_no_worker();
    add_unresponsive_workers();
    if (job().state == JobState::due) add_no_free_worker();
    add_worker_filter();
    add_row_security();
    if (reasons_.empty()) add_batch_wait();
    if (reasons_.empty() && !facts_.fifo_head) add_unknown_cause();
    if (head_is_due) add_fifo_head();
    add_jobs_ahead();
    if (reasons_.empty()) add_ready();
    return std::move(reasons_);
}

bool ReasonList::add_absent() {
    if (facts_.job) return false;
    if (facts_.unreadable) {
        add_table_locks();
    } else if (facts_.has_invalid_id) {
        reasons_.push_back(
            {"undecodable", "The row's id is stored as a value that rowq cannot use as an id.",
             "Give the row an id of the column's type, or delete it with SQL."});
    } else if (!facts_.columns.passes_filter) {
        reasons_.push_back(
            {"excluded_by_filter",
             "The row does not meet the `where` of the table's description.",
             "If the row is a job, correct the row or the condition.",
             {{"where", facts_.table_filter}}});
    } else if (facts_.result) {
        add_kept_result(*facts_.result);
    } else {
        add_missing();
    }
    return true;
}

// A worker's wait begins when it first sees a job that is due.
void ReasonList::add_batch_wait() {
    if (subscribers_.empty() || job().state != JobState::due) return;
    auto until = Timestamp::max();
    for (const auto& [process, subscription] : subscribers_) {
        if (subscription->batch_wait.count() == 0) return;
        const auto since = std::max(
            {process->started_at, job().due_at.value_or(Timestamp()),
             subscription->outcomes.succeeded_at.value_or(Timestamp())});
        until = std::min(until, since + subscription->batch_wait);
    }
    if (until < facts_.now) return;
    reasons_.push_back(
        {"batch_wait",
         "The queue's workers wait for enough jobs to fill a batch.",
         "Wait, or lower their batch_wait.",
         {{"until", format_timestamp(until) + "Z"}}});
}

void ReasonList::add_missing() {
    Reason reason{
        "missing",
        fmt::format(
            "{} has no job with this id. If one was pushed, {}, or its push has not been committed.",
            facts_.table,
            facts_.keeps_done_jobs ? "it was deleted or purged"
                                   : "it has finished and left the table, was deleted")};
    if (!facts_.row_security.empty()) {
        reason.message = fmt::format(
            "This user sees no job with this id in {}, but {}.", facts_.table, facts_.row_security);
        reason.fix = "Ask again as the table's owner.";
    }
    for (const auto& worker : facts_.live.workers) {
        for (const auto& one : worker.subscriptions) {
            const bool moves_to_table = one.queue.empty() && !one.all_queues;
            if (!moves_to_table || one.dead_letter.empty() || !facts_.dead_letter.empty()) continue;
            reason.fix = fmt::format(
                "Look in the dead-letter table with {}.",
                command(
                    fmt::format("explain --dead-letter {}", shell_word(one.dead_letter)),
                    facts_.id));
        }
    }
    reasons_.push_back(std::move(reason));
}

void ReasonList::add_kept_result(const JobResult& result) {
    using enum ResultState;
    const std::string state(to_string(result.state));
    reasons_.push_back(
        {result.state == dropped   ? "done"
         : result.state == deleted ? "missing"
                                   : state,
         fmt::format(
             "The job has ended{}, and its result is kept: {}.",
             facts_.job ? "" : " and left the table", state),
         fmt::format("Read it with {}.", command("result", facts_.id)),
         known_facts({{"result", state}, {"error", result.error}})});
}

void ReasonList::add_failed_parents() {
    if (!facts_.died_with_parent || !facts_.waits) return;
    for (const auto& wait : *facts_.waits) {
        if (!wait.failed || reasons_.size() == max_named_waits) continue;
        const WorkflowNode& parent = wait.target;
        const bool is_job = parent.type == WorkflowNode::Type::job;
        Reason reason{
            "parent_failed",
            fmt::format(
                "The job is dead, because its parent, {} {}, {} {}.", to_string(parent.type),
                parent.name, parent.state == "failed" ? "has" : "is", parent.state),
            "That parent cannot succeed any more: push both again.",
            {{is_job ? "parent" : "group", parent.name}, {"state", parent.state}}};
        if (is_job) reason.blocking_job = id_like(facts_.id, parent.name);
        if (is_job && (parent.state == "dead" || parent.state == "cancelled"))
            reason.fix = fmt::format(
                "Find the cause with {}. Then {} revives this job too.",
                command("explain", parent.name), command("redrive", parent.name));
        else if (parent.state == "failed")
            reason.fix = fmt::format(
                "Find the failed members with {}. Redriving them revives this job too.",
                command("group show " + shell_operand(parent.name)));
        reasons_.push_back(std::move(reason));
    }
}

bool ReasonList::add_finished() {
    if (facts_.result) {
        add_kept_result(*facts_.result);
        return true;
    }
    if (job().state == JobState::done) {
        const bool cancelled = job().last_error == cancelled_message;
        reasons_.push_back(
            {cancelled ? "cancelled" : "done",
             cancelled ? "An operator cancelled the job." : "The job has finished.", "",
             known_facts({{"worker", job().worker.value_or("")}})});
        return true;
    }
    const bool moved = is_in_dead_letter();
    if (sql::base_state(job().state) != JobState::dead && !moved) return false;
    add_failed_parents();
    if (reasons_.empty()) add_dead(moved);
    add_rejections();
    add_recorded_decode_error();
    return true;
}

void ReasonList::add_dead(bool moved) {
    const auto& dead_letter = job().queue.empty() ? facts_.dead_letter : job().queue;
    const auto* last = job().errors.empty() ? nullptr : &job().errors.back();
    std::string arguments = "redrive";
    if (moved) arguments += " --dead-letter " + shell_word(dead_letter);
    if (moved && !job().queue.empty() && (last == nullptr || last->queue.empty()))
        arguments += " --to QUEUE";
    const auto redrive = command(arguments, facts_.id);
    if (job().last_error == cancelled_message)
        return reasons_.push_back(
            {"cancelled", "An operator cancelled the job.",
             "To run it after all: " + redrive + "."});
    std::string attempt;
    if (last != nullptr && last->attempt)
        attempt = std::to_string(*last->attempt);
    else if (sql::base_state(job().state) == JobState::dead && job().attempt)
        attempt = std::to_string(*job().attempt);
    constexpr std::size_t max_error_bytes = 400;
    reasons_.push_back(
        {"dead",
         fmt::format(
             "The job is dead{}{}", moved ? ", in the dead letter " + dead_letter : "",
             job().last_error ? ": " + shortened(error_summary(*job().last_error), max_error_bytes)
                              : "; no error was recorded."),
         "Fix the cause, then run " + redrive + ".",
         known_facts(
             {{"error", job().last_error.value_or("")},
              {"attempt", attempt},
              {"failed_at", last != nullptr ? last->time : ""},
              {"worker", last != nullptr ? last->worker : ""}})});
}

void ReasonList::add_recorded_decode_error() {
    if (!is_decode_error(job().last_error.value_or(""))) return;
    reasons_.push_back(
        {"undecodable",
         "Its last error shows that the job's data does not fit the type that its handler expects.",
         fmt::format(
             "Inspect it with {}, and correct the data or the handler.",
             command("show", facts_.id)),
         {{"error", job().last_error.value_or("")}}});
}

void ReasonList::add_cancel_request() {
    if (std::ranges::count(facts_.live.cancel_requests, facts_.id) == 0) return;
    reasons_.push_back(
        {"cancel_requested",
         "An operator has asked to cancel or delete the job, so it will not start again.",
         "Wait: a worker completes the request once the job's handler and locks have let go."});
}

void ReasonList::add_rejections() {
    for (const auto& problem : facts_.live.problems_of(job())) {
        const bool settles = problem.code == "settlement_rejected";
        if (!settles && (problem.code != "claim_rejected" || job().state != JobState::due))
            continue;
        reasons_.push_back(
            {problem.code,
             fmt::format(
                 "The database has rejected {}: {}",
                 settles ? "the outcome of the job's last run" : "the claim of the job",
                 problem.message),
             settles
                 ? "Remove the cause of the error. Until then, no run of the job can be recorded."
                 : "Remove the cause of the error. Workers try again every 10 s.",
             {{"worker", problem.worker}}});
    }
}

void ReasonList::add_unavailable_destination() {
    for (const auto& problem : facts_.live.problems_of(job())) {
        if (problem.code != "destination_unavailable") continue;
        reasons_.push_back(
            {problem.code,
             "A destination of this queue's relay takes no messages. The jobs for it wait, and use no attempts.",
             "Fix the error at the message broker. The relay keeps trying.",
             {{"error", problem.message}, {"worker", problem.worker}}});
    }
}

void ReasonList::add_read_only() {
    if (facts_.read_only.empty()) return;
    reasons_.push_back(
        {"read_only",
         fmt::format(
             "No worker sends heartbeats, and {}. Workers cannot run jobs there.",
             facts_.read_only),
         "Make the database writable. If this is a standby, ask the primary."});
}

void ReasonList::add_unenforceable_limit() {
    if (const auto* problem = problem_of_all("limit_unenforceable"))
        reasons_.push_back(
            {problem->code,
             "Its workers start no job, as they " + problem->message + ".",
             "",
             {{"worker", problem->worker}}});
}

void ReasonList::add_row_security() {
    if (const auto* problem = problem_of_all("row_security"))
        reasons_.push_back(
            {problem->code,
             "The job may be hidden from its workers: " + problem->message + ".",
             "Add a policy for that user, or give it BYPASSRLS.",
             {{"worker", problem->worker}}});
}

// What such workers last reported may be out of date, so no later reason relies on it.
void ReasonList::add_unresponsive_workers() {
    std::set<std::string> names;
    Timestamp latest{};
    for (const auto& [process, subscription] : subscribers_) {
        if (!process->unresponsive) continue;
        names.insert(process->name);
        latest = std::max(latest, process->heartbeat_at);
    }
    std::erase_if(subscribers_, [](const Subscriber& one) { return one.process->unresponsive; });
    if (names.empty() || !subscribers_.empty()) return;
    reasons_.push_back(
        {"workers_unresponsive",
         fmt::format(
             "The workers of {} have sent no heartbeat for {}.", queue_phrase(),
             rounded_duration(facts_.now - latest)),
         "Check whether they have died, are suspended or cannot write to the database.",
         {{"processes", comma_list(names)}}});
}

void ReasonList::add_self_deadlock() {
    const auto& waiters = facts_.row_waiters;
    // Without heartbeats, only PostgreSQL shows whether the row's holder is a worker.
    const bool may_run =
        heartbeat_of(facts_.id) != nullptr || is_claimed() || !facts_.live.available;
    if (!waiters || !may_run) return;
    const auto& waiter = waiters->holders.front();
    reasons_.push_back(
        {"self_deadlock",
         fmt::format(
             "Session {} {} for the job's row lock. If that session is the handler's, this is a "
             "self-deadlock: the worker keeps the lock until the handler returns.",
             waiter.session, waiter.certain ? "is waiting" : "may be waiting"),
         or_terminate(
             *waiters, "Use leases if handlers write the job's row, or rows that reference it, on "
                       "their own connection. For now, wait for that statement's timeout"),
         holder_evidence(*waiters)});
}

bool ReasonList::add_in_flight() {
    const auto* running = heartbeat_of(facts_.id);
    const auto& until = facts_.columns.leased_until;
    const bool leased = job().state == JobState::running && until && *until > facts_.now;
    const bool stuck = running != nullptr && running->job.stuck;
    const bool unleased = running != nullptr && job().state == JobState::running && !leased;
    if (stuck || unleased) {
        const auto age = rounded_duration(facts_.now - running->job.started_at);
        reasons_.push_back(
            {stuck ? "stuck" : "running",
             fmt::format(
                 "{} has been running the job for {}{}.", running->worker, age,
                 stuck ? ", and its handler ignores the request to stop" : ""),
             stuck ? "Restart that process. Make the handler observe its stop token."
                   : fmt::format("To stop it: {}.", command("cancel", facts_.id)),
             known_facts(
                 {{"worker", running->worker},
                  {"started_at", time_in_seconds(running->job.started_at)},
                  {"key", facts_.columns.lock_key.value_or("")}})});
    }
    if (leased) add_lease(*until, running);
    if (stuck || unleased || leased) return true;
    if (!is_claimed()) return false;
    reasons_.push_back(
        {"running",
         facts_.live.available
             ? "A worker holds the job's lock, but no heartbeat reports the job: it has only just been claimed, or that process is suspended or cut off."
             : "A worker holds the job's lock.",
         fmt::format("To stop it: {}.", command("cancel", facts_.id)),
         holder_evidence(facts_.row_lock.value_or(facts_.key_lock.value_or(HeldLock{})))});
    return true;
}

void ReasonList::add_lease(Timestamp until, const LiveState::Running* running) {
    const auto worker = running != nullptr ? running->worker : job().worker.value_or("");
    // The locked_by column may hold only the process id, or a truncated name.
    const bool live = std::ranges::any_of(facts_.live.workers, [&](const WorkerInfo& process) {
        return !process.unresponsive &&
               (process.name.starts_with(worker) || process.name.ends_with(":" + worker));
    });
    const bool known = facts_.live.available && (!worker.empty() || facts_.live.workers.empty());
    const bool gone = known && !live;
    const auto detail =
        running != nullptr
            ? "; it has been running for " + rounded_duration(facts_.now - running->job.started_at)
        : gone                  ? "; that process sends no heartbeats"
        : facts_.live.available ? "; no heartbeat reports it as running"
                                : std::string();
    reasons_.push_back(
        {"leased",
         fmt::format(
             "The job is leased by {} until {}{}.", worker.empty() ? "an unknown process" : worker,
             time_in_seconds(until), detail),
         gone
             ? fmt::format(
                   "Wait: if the process has died, the job is due again when the lease expires in {}.",
                   rounded_duration(until - facts_.now))
             : fmt::format("To stop it: {}.", command("cancel", facts_.id)),
         known_facts(
             {{"worker", worker},
              {"leased_until", time_in_seconds(until)},
              {"worker_is_live", known ? (live ? "yes" : "no") : ""}})});
}

bool ReasonList::add_excluded() {
    const auto& status = facts_.columns.status;
    const std::size_t before = reasons_.size();
    if (job().state == JobState::other)
        reasons_.push_back(
            {"excluded_by_status",
             fmt::format("Workers ignore the row, because its status is {}.", status),
             "Set the status to the pending value, or name this one in the table's description.",
             {{"status", status}}});
    if (job().state == JobState::running && !status.empty() && heartbeat_of(facts_.id) == nullptr)
        reasons_.push_back(
            {"excluded_by_status",
             fmt::format("The status is {}, and the row has no lease that could expire.", status),
             "Unless another program is running the job, set the status to the pending value.",
             {{"status", status}}});
    if (facts_.columns.queue_is_null)
        reasons_.push_back(
            {"no_queue", "The row's queue is NULL, so no subscription reads it.",
             "Set the row's queue, or give the table's description a `null_queue`."});
    return reasons_.size() > before;
}

void ReasonList::add_waits() {
    if (job().state != JobState::waiting) return;
    if (!facts_.waits)
        return reasons_.push_back(
            {"waiting",
             "The job is waiting, but rowq_waits and rowq_promises cannot be read to say for what.",
             fmt::format("Grant access to them, or run {}.", command("migrate"))});
    const auto& waits = *facts_.waits;
    if (waits.empty())
        return reasons_.push_back(
            {"waiting_for_nothing",
             "The job is marked as waiting, but no wait is stored, so nothing will wake it.",
             fmt::format(
                 "Restore rowq_waits, set its due time with SQL, or run {}.",
                 command("cancel", facts_.id))});
    const auto open = static_cast<std::size_t>(std::ranges::count(waits, false, &JobWait::ended));
    for (std::size_t i = 0; i < std::min(open, max_named_waits); ++i) add_wait(waits[i]);
    if (open > max_named_waits)
        reasons_.back().evidence.emplace_back("more_waits", std::to_string(open - max_named_waits));
    if (open > 0) return;
    const auto failed = std::ranges::find(waits, true, &JobWait::failed);
    const auto& target = (failed == waits.end() ? waits.front() : *failed).target;
    reasons_.push_back(
        {"waiting_for_worker",
         "The job's wait has ended, and a worker of its table has yet to notice.",
         "If this lasts, start a worker that is newer than 0.9, and read its log.",
         {{std::string(to_string(target.type)), target.name}, {"state", target.state}}});
}

void ReasonList::add_wait(const JobWait& wait) {
    const WorkflowNode& target = wait.target;
    if (target.group) return add_group_wait(*target.group);
    if (target.type == WorkflowNode::Type::job)
        return reasons_.push_back(
            {"waiting_for_job",
             fmt::format("The job waits for job {}, which is {}.", target.name, target.state),
             fmt::format(
                 "See {}. If jobs wait for each other, {} shows the cycle.",
                 command("explain", target.name), command("doctor")),
             known_facts({{"job", target.name}, {"state", target.state}, {"kind", target.kind}}),
             id_like(facts_.id, target.name)});
    const auto until = wait.deadline ? time_in_seconds(*wait.deadline) : "";
    const auto period = wait.deadline
                            ? "for another " + rounded_duration(*wait.deadline - facts_.now)
                            : "without a timeout";
    if (target.type == WorkflowNode::Type::sleep)
        return reasons_.push_back(
            {"sleeping", fmt::format("The job sleeps {}, in its step {}.", period, target.name),
             "Wait.", known_facts({{"sleep", target.name}, {"until", until}})});
    reasons_.push_back(
        {"waiting_for_event",
         fmt::format("The job waits for the event {}, {}.", target.name, period),
         fmt::format(
             "Wait, or send it with {}.", command("event send " + shell_operand(target.name))),
         known_facts({{"event", target.name}, {"until", until}})});
}

void ReasonList::add_group_wait(const GroupStatus& group) {
    const auto name = shell_operand(group.name);
    reasons_.push_back(
        {"waiting_for_group",
         fmt::format(
             "The job waits for group {}, which {}has {} pending member{}.", group.name,
             group.closed ? "" : "is still open and ", group.pending,
             group.pending == 1 ? "" : "s"),
         group.closed
             ? fmt::format("Wait, or see {}.", command("group show " + name))
             : fmt::format("Once it has all its members, run {}.", command("group close " + name)),
         {{"group", group.name},
          {"state", std::string(group_state(group))},
          {"pending", std::to_string(group.pending)},
          {"done", std::to_string(group.done)},
          {"failed", std::to_string(group.failed)}}});
}

void ReasonList::add_delay() {
    if (const auto& holder = facts_.awaited_job; facts_.awaited_key)
        reasons_.push_back(
            {"deferred",
             holder ? fmt::format(
                          "The job waits until job {}, which has the same unique key, has ended.",
                          rowq::to_string(*holder))
                    : "The job's unique key is free, and a worker of its queue has yet to notice.",
             holder ? fmt::format("Wait, or end that job with {}.", command("cancel", *holder))
                    : "Wait.",
             {{"unique_key", *facts_.awaited_key}},
             holder});
    if (sql::base_state(job().state) != JobState::scheduled) return;
    const auto due = job().due_at.value_or(facts_.now);
    if (due < facts_.now - std::chrono::seconds(1))
        return reasons_.push_back(
            {"invalid_time",
             "The job's due time has passed, but is stored as text that sorts after the present.",
             "Store times as YYYY-MM-DD HH:MM:SS in UTC, without a T or an offset.",
             {{"due_at", time_in_seconds(due)}}});
    const auto when =
        fmt::format("in {}, at {}", rounded_duration(due - facts_.now), time_in_seconds(due));
    auto fix = fmt::format("Wait, or run it now with {}.", command("retry", facts_.id));
    const auto& attempt = job().attempt;
    if (attempt ? *attempt <= 1 : !job().last_error)
        return reasons_.push_back(
            {"not_due",
             "The job is due " + when + ".",
             std::move(fix),
             {{"due_at", time_in_seconds(due)}}});
    reasons_.push_back(
        {"backing_off",
         "The job is backing off after a failed attempt, and is due again " + when + ".",
         std::move(fix),
         known_facts(
             {{"due_at", time_in_seconds(due)},
              {"next_attempt", attempt ? std::to_string(*attempt) : ""},
              {"error", job().last_error.value_or("")}})});
    add_recorded_decode_error();
}

void ReasonList::add_pause() {
    // A pause of the table comes first, because a queue cannot be resumed during it.
    const auto& pauses = facts_.live.pauses;
    const auto whole = std::ranges::find_if(pauses, [](const Pause& one) { return !one.queue; });
    const auto* pause = whole != pauses.end() ? &*whole : facts_.live.pause_of(job().queue);
    if (pause == nullptr) {
        const auto is_paused = [](const Subscriber& one) {
            const auto& [process, subscription] = one;
            return subscription->paused;
        };
        if (subscribers_.empty() || !std::ranges::all_of(subscribers_, is_paused)) return;
        reasons_.push_back(
            {"paused",
             fmt::format(
                 "The workers of {} keep to a pause that the control tables do not show.",
                 queue_phrase()),
             fmt::format(
                 "If it has just been resumed or a dump is being restored, wait. Otherwise run {}, "
                 "without a queue if the whole table was paused.",
                 command("resume" + queue_option()))});
        return;
    }
    reasons_.push_back(
        {"paused",
         fmt::format(
             "{} has been paused for {}.", pause->queue ? "Queue " + *pause->queue : "The table",
             rounded_duration(facts_.now - pause->since)),
         fmt::format("Run {}.", command("resume" + (pause->queue ? queue_option() : ""))),
         {{"since", time_in_seconds(pause->since)}}});
}

void ReasonList::add_limit(const ReachedLimit& reached) {
    const Limit& limit = reached.limit;
    const auto key =
        limit.per_partition_key ? as_text(facts_.columns.partition_key).value_or("") : "";
    const auto subject = limit.per_partition_key
                             ? fmt::format("partition key {} of {}", key, queue_phrase())
                             : queue_phrase();
    const auto fix = [&](std::string_view option) {
        return fmt::format(
            "Wait, or raise the limit with {}.",
            command(fmt::format(
                "limit{}{} {}", queue_option(),
                limit.per_partition_key ? " --per-partition-key" : "", option)));
    };
    if (limit.concurrency && reached.slots_in_use)
        reasons_.push_back(
            {"concurrency_limited",
             fmt::format(
                 "Concurrency limit reached: {} may run {} at once.", subject,
                 *limit.concurrency == 1 ? "1 job" : fmt::format("{} jobs", *limit.concurrency)),
             fix("--concurrency N"),
             known_facts(
                 {{"concurrency", std::to_string(*limit.concurrency)},
                  {"slots_in_use", std::to_string(*reached.slots_in_use)},
                  {"partition_key", key}})});
    if (!limit.rate || !reached.next_token) return;
    const auto until =
        time_in_seconds(std::chrono::ceil<std::chrono::seconds>(*reached.next_token));
    reasons_.push_back(
        {"rate_limited",
         fmt::format(
             "Rate limited until {}: {} may start jobs at {}.", until, subject,
             to_string(*limit.rate)),
         fix("--rate N/DUR"),
         known_facts(
             {{"until", until},
              {"rate", to_string(*limit.rate)},
              {"burst", std::to_string(limit.rate->effective_burst())},
              {"partition_key", key}})});
}

void ReasonList::add_table_locks() {
    if (const auto& lock = facts_.table_lock) {
        const auto waits_for = lock->holders.empty() ? "" : lock->holders.front().blocked_by;
        reasons_.push_back(
            {"table_locked",
             waits_for.empty()
                 ? fmt::format("The whole table is locked by {}.", holder_name(*lock))
                 : fmt::format(
                       "Workers queue behind {}, which is waiting for session {} to lock the table.",
                       holder_name(*lock), waits_for),
             or_terminate(*lock, "Wait for the migration or transaction that needs the lock"),
             holder_evidence(*lock)});
    }
    if (const auto& lock = facts_.database_lock) {
        const auto& holder = lock->holders.at(0).session;
        reasons_.push_back(
            {"database_locked",
             fmt::format(
                 "SQLite's write lock is held by {}, so workers cannot claim or settle jobs.",
                 holder),
             "Wait for that transaction, or end its process.",
             {{"holder", holder}}});
    }
}

void ReasonList::add_skipped() {
    std::set<std::string> names;
    for (const auto& [process, subscription] : subscribers_) {
        if (std::ranges::count(subscription->undecodable, facts_.id) > 0)
            names.insert(process->name);
    }
    if (names.empty()) return;
    reasons_.push_back(
        {"undecodable",
         "Workers skip the job, because they could not decode it.",
         fmt::format(
             "See their logs and {}. Correct the data or the handler, or run {}.",
             command("show", facts_.id), command("delete", facts_.id)),
         {{"workers", comma_list(names)}}});
}

void ReasonList::add_row_lock() {
    const auto& lock = facts_.row_lock;
    if (!lock) return;
    // Only PostgreSQL tells rowq's sessions from others, and a heartbeat lags behind the claim.
    const bool may_be_worker =
        facts_.strategy == ClaimStrategy::row_lock &&
        (!facts_.live.available || lock->holders.empty() ||
         lock->holders.front().age.value_or(std::chrono::seconds(0)) < std::chrono::seconds(3));
    reasons_.push_back(
        {"row_locked",
         fmt::format(
             "Claims skip the row, because it is locked by {}{}.", holder_name(*lock),
             may_be_worker ? "; that may be a worker that is running it" : ""),
         or_terminate(*lock, "Wait for that transaction to end"), holder_evidence(*lock)});
}

void ReasonList::add_key_lock() {
    const auto& lock = facts_.key_lock;
    if (!lock) return;
    const auto key = facts_.columns.lock_key.value_or("");
    const auto evidence = holder_evidence(*lock, {{"key", key}});
    const auto& peer = facts_.running_with_lock_key;
    if (const auto* running = peer ? heartbeat_of(*peer) : nullptr)
        return reasons_.push_back(
            {"key_held",
             fmt::format(
                 "Its lock key {} is held by {}, which is running job {}.", key, running->worker,
                 rowq::to_string(*peer)),
             fmt::format("Wait for that job, or stop it with {}.", command("cancel", *peer)),
             evidence, peer});
    reasons_.push_back(
        {"key_held",
         fmt::format(
             "Its lock key {} is held by {}, which may be running this job or another with that key.",
             key, holder_name(*lock)),
         or_terminate(*lock, "Wait for the holder to release the key"), evidence});
}

void ReasonList::add_fifo_head() {
    if (!facts_.fifo_head) return;
    const auto& [head, group, order] = *facts_.fifo_head;
    const Id& id = head.id.value();
    std::string state(to_string(head.state));
    auto fix = fmt::format("Wait for that job, or see {}.", command("explain", id));
    if (sql::base_state(head.state) == JobState::dead) {
        fix = fmt::format(
            "Run the head again with {}, or continue without it with {}.", command("redrive", id),
            command("delete", id));
    } else if (sql::base_state(head.state) == JobState::scheduled) {
        const bool failed = head.attempt ? *head.attempt > 1 : head.last_error.has_value();
        state = fmt::format(
            "{} for another {}", failed ? "backing off" : "scheduled",
            rounded_duration(head.due_at.value_or(facts_.now) - facts_.now));
        fix = fmt::format("Wait, or run the head now with {}.", command("retry", id));
    }
    reasons_.push_back(
        {"behind_fifo_head",
         fmt::format(
             "FIFO group {} waits for its head, job {}, which is {}.", group, rowq::to_string(id),
             state),
         std::move(fix),
         known_facts(
             {{"group", group},
              {"order", std::string(to_string(order))},
              {"head_state", std::string(to_string(head.state))},
              {"head_error", head.last_error.value_or("")}}),
         id});
}

void ReasonList::add_no_worker() {
    if (!facts_.live.available || !subscribers_.empty()) return;
    if (!other_kinds_.empty()) return add_unknown_kind();
    std::set<std::string> queues, stopping;
    for (const auto& worker : facts_.live.workers) {
        for (const auto& subscription : worker.subscriptions) {
            if (subscription.serves(job().queue))
                stopping.insert(worker.name);
            else if (!subscription.all_queues)
                queues.insert(subscription.queue);
        }
    }
    const auto similar = similar_name(job().queue, queues);
    Reason reason{
        "no_worker", fmt::format("No heartbeat shows a live worker of {}.", queue_phrase()),
        fmt::format(
            "Start its workers, for example with {}. If one is running, its log says why it sends "
            "no heartbeats.",
            command("work" + queue_option() + " --exec CMD")),
        known_facts(
            {{"similar_queue", similar},
             {"queues_with_workers", comma_list(queues)},
             {"stopping", comma_list(stopping)}})};
    if (!stopping.empty()) {
        reason.message = fmt::format("The workers of {} are shutting down.", queue_phrase());
        reason.fix = "Start new ones.";
    }
    if (!similar.empty()) {
        reason.message += fmt::format(" Did you mean {}, which has workers?", similar);
        reason.fix += fmt::format(
            " If the name is misspelled, run {}.",
            command("move" + queue_option() + " --to " + shell_word(similar)));
    }
    reasons_.push_back(std::move(reason));
}

void ReasonList::add_unknown_kind() {
    reasons_.push_back(
        {"unknown_kind",
         fmt::format(
             "No live worker of {} has a handler for {}, so the job waits without using an attempt.",
             queue_phrase(), job().kind.empty() ? "jobs without a kind" : "the kind " + job().kind),
         "Start a worker that has one. If the kind was renamed or misspelled, add an alias.",
         known_facts(
             {{"kind", job().kind},
              {"similar_kind", similar_name(job().kind, other_kinds_)},
              {"known_kinds", comma_list(other_kinds_)}})});
}

// Applies if every subscription is either failing or busy.
void ReasonList::add_no_free_worker() {
    std::size_t workers = 0;
    std::set<std::string> busy, stuck_jobs, pools;
    std::optional<Id> first_stuck;
    std::optional<LiveState::Running> longest;
    Evidence errors;
    for (const auto& [process, subscription] : subscribers_) {
        if (!subscription->error.empty()) {
            errors.emplace_back("error", process->name + ": " + subscription->error);
            continue;
        }
        if (subscription->busy < subscription->workers) return;
        workers += subscription->workers;
        busy.insert(process->name);
        if (!subscription->worker_pool.empty()) pools.insert(subscription->worker_pool);
        for (const auto& other : process->subscriptions) {
            const bool competes =
                &other == subscription ||
                (!other.worker_pool.empty() && other.worker_pool == subscription->worker_pool);
            if (!competes || other.running.empty()) continue;
            if (!longest || other.running.front().started_at < longest->job.started_at)
                longest = {other.running.front(), process->name};
        }
        for (const auto& running : subscription->running) {
            if (!running.stuck) continue;
            stuck_jobs.insert(rowq::to_string(running.id));
            if (!first_stuck) first_stuck = running.id;
        }
    }
    constexpr std::size_t max_errors = 5;
    errors.resize(std::min(errors.size(), max_errors));
    if (!errors.empty())
        reasons_.push_back(
            {"claims_failing",
             fmt::format(
                 "{} of {} fail to claim jobs.", busy.empty() ? "The workers" : "Some workers",
                 queue_phrase()),
             fmt::format("Fix their error. {} may show its cause.", command("doctor")),
             std::move(errors)});
    if (busy.empty()) return;
    reasons_.push_back(
        {"workers_busy",
         fmt::format(
             "{0} of {1} {2} busy{3}.{5}{4}",
             workers == 1 ? "The only worker" : fmt::format("All {} workers", workers),
             queue_phrase(), workers == 1 ? "is" : "are",
             first_stuck ? fmt::format(", {} with a stuck job", stuck_jobs.size()) : "",
             longest
                 ? fmt::format(
                       " Job {} has been running on {} for {}.", rowq::to_string(longest->job.id),
                       longest->worker, rounded_duration(facts_.now - longest->job.started_at))
                 : "",
             pools.empty() ? "" : " The queue shares workers with others, which may go first."),
         fmt::format(
             "{}; see {}.",
             first_stuck
                 ? "Restart the processes with stuck jobs"
                 : "Add workers or, if a handler hangs, restart its process and set a timeout",
             command("workers")),
         known_facts(
             {{"processes", comma_list(busy)},
              {"stuck_jobs", comma_list(stuck_jobs)},
              {"worker_pools", comma_list(pools)}}),
         first_stuck});
}

// A heartbeat's filter is SQL from another process, so rowq quotes it but never runs it.
void ReasonList::add_worker_filter() {
    std::set<std::string> filters;
    for (const auto& subscriber : subscribers_) {
        const auto& one = *subscriber.subscription;
        const bool has_own_where = !one.where.empty() && one.where != facts_.table_filter;
        if (one.filter.empty() && !has_own_where) return;
        if (!one.filter.empty()) filters.insert(one.filter);
        if (has_own_where) filters.insert(one.where);
    }
    if (filters.empty()) return;
    Reason reason{
        "worker_filter",
        fmt::format("Every worker of {} has a filter, which may exclude the job.", queue_phrase()),
        fmt::format("Compare the filter with the columns in {}.", command("show", facts_.id))};
    for (const auto& filter : filters) reason.evidence.emplace_back("filter", filter);
    reasons_.push_back(std::move(reason));
}

void ReasonList::add_jobs_ahead() {
    const auto& ahead = facts_.ahead;
    // Saying that a FIFO group's head is ahead would add nothing.
    if (job().state != JobState::due || ahead.value <= (facts_.fifo_head ? 1 : 0)) return;
    std::string line = facts_.fifo_head ? "in its FIFO group" : "in " + queue_phrase();
    if (facts_.keys_take_turns) {
        const auto key = as_text(facts_.columns.partition_key);
        line = fmt::format(
            "among those {}, which take turns with the other keys of {}",
            key ? "of partition key " + *key : "without a partition key", queue_phrase());
    }
    reasons_.push_back(
        {"jobs_ahead",
         fmt::format(
             "{}{} {} ahead of it {}.", ahead.accuracy == Count::Accuracy::exact ? "" : "At least ",
             ahead.value, ahead.value == 1 ? "job is" : "jobs are", line),
         fmt::format("Wait. {} shows whether the backlog shrinks.", command("stats --watch")),
         {{"ahead", to_string(ahead)}}});
}

// The jobs ahead explain nothing if no worker takes them either.
void ReasonList::add_unknown_cause() {
    const Timestamp a_while_ago = facts_.now - std::chrono::minutes(1);
    const auto is_working = [&](const Subscriber& one) {
        const auto& outcomes = one.subscription->outcomes;
        return one.subscription->busy > 0 || outcomes.succeeded_at > a_while_ago ||
               outcomes.failed_at > a_while_ago;
    };
    const Timestamp due = job().due_at.value_or(facts_.now);
    if (subscribers_.empty() || due > a_while_ago) return;
    if (facts_.ahead.value > 0 && std::ranges::any_of(subscribers_, is_working)) return;
    reasons_.push_back(
        {"unknown",
         fmt::format(
             "Cause unknown: the job has been due for {}, although a worker is free.",
             rounded_duration(facts_.now - due)),
         "Read the workers' logs, and check their clocks, table descriptions and custom SQL."});
}

void ReasonList::add_ready() {
    if (facts_.live.available)
        return reasons_.push_back(
            {"ready", "The job is due and a worker is free. Nothing was found that holds it back.",
             fmt::format(
                 "If it does not start within the poll interval, run {}.", command("doctor"))});
    reasons_.push_back(
        {"ready", "The job is due. Nothing was found in the table that holds it back.",
         fmt::format("Check that a worker of {} is running.", queue_phrase())});
}

// Returns null unless every worker that could take the job has such a problem.
const WorkerProblem* ReasonList::problem_of_all(std::string_view code) const {
    const WorkerProblem* example = nullptr;
    for (const auto& subscriber : subscribers_) {
        const auto& problems = subscriber.process->problems;
        const auto found = std::ranges::find_if(problems, [&](const WorkerProblem& one) {
            return one.code == code && one.queue.value_or(job().queue) == job().queue;
        });
        if (found == problems.end()) return nullptr;
        example = &*found;
    }
    return example;
}

const LiveState::Running* ReasonList::heartbeat_of(const Id& id) const {
    const auto found = facts_.live.running.find(id);
    return found == facts_.live.running.end() ? nullptr : &found->second;
}

// Without AdminOptions::dead_letter, the heartbeats or the job's history can reveal a dead-letter
// queue. If a worker consumes that queue, its jobs are explained like any others.
bool ReasonList::is_in_dead_letter() const {
    const auto& queue = job().queue;
    if (sql::base_state(job().state) == JobState::dead)
        return facts_.in_dead_letter_table || (!queue.empty() && queue == facts_.dead_letter);
    const bool waits = is_queued(job().state);
    if (!waits || queue.empty() || !subscribers_.empty()) return false;
    for (const auto& worker : facts_.live.workers) {
        if (std::ranges::count(worker.subscriptions, queue, &WorkerSubscription::dead_letter) > 0)
            return true;
    }
    if (job().errors.empty()) return false;
    const auto& left = job().errors.back().queue;
    return !left.empty() && left != queue && job().attempt > 1; // a redrive resets the attempt
}

// Whether a lock shows that a worker has claimed the job, although no heartbeat says so yet.
bool ReasonList::is_claimed() const {
    const auto by_rowq = [](const std::optional<HeldLock>& lock) {
        return lock && !lock->holders.empty() && lock->holders.front().is_rowq();
    };
    if (facts_.strategy == ClaimStrategy::row_lock)
        return facts_.claim_lock || by_rowq(facts_.row_lock);
    // A lock without holders is a file lock, which only rowq takes.
    const auto& key = facts_.key_lock;
    return facts_.key_is_per_job && key && (key->holders.empty() || by_rowq(key));
}

std::string ReasonList::queue_phrase() const {
    return job().queue.empty() ? "table " + facts_.table : "queue " + job().queue;
}

std::string ReasonList::queue_option() const {
    return job().queue.empty() ? "" : " --queue " + shell_word(job().queue);
}

std::string ReasonList::command(std::string_view arguments) const {
    const auto table = facts_.table == "rowq_jobs" ? "" : " --table " + shell_word(facts_.table);
    return fmt::format("`rowq{} {}`", table, arguments);
}

std::string ReasonList::command(std::string_view verb, const Id& id) const {
    const auto text = rowq::to_string(id);
    const auto operand = shell_operand(text);
    // An id that needs "--" must follow the options in `verb`.
    const auto at =
        operand.starts_with("-- ") ? verb.size() : std::min(verb.find(' '), verb.size());
    return command(fmt::format("{} {}{}", verb.substr(0, at), operand, verb.substr(at)));
}

} // namespace

std::string rounded_duration(std::chrono::microseconds duration) {
    const auto seconds =
        std::max<std::int64_t>(0, std::chrono::round<std::chrono::seconds>(duration).count());
    if (seconds < 120) return fmt::format("{} s", seconds);
    if (seconds < 7'200) return fmt::format("{} min", seconds / 60);
    if (seconds < 172'800) return fmt::format("{} h", seconds / 3'600);
    return fmt::format("{} days", seconds / 86'400);
}

std::vector<Reason> decide_reasons(const JobFacts& facts) { return ReasonList(facts).decide(); }

} // namespace rowq::detail::admin
