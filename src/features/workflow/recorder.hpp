// Connects the Journal of one run to the database, and lets new work start only while the job is its own.
//
// Two workers can run one job, if the first has lost its claim without noticing. So a worker inserts a record,
// after deleting only the version that it has read, and the primary key decides. The loser goes on with the winner's
// value, or stops.
//
// No step starts after a cancel, a timeout, a shutdown or a lost claim. The worker learns of a cancel or of a
// lease's takeover only at its next poll or renewal, and many short steps fit in between. So the statement that
// stores a step also tests for both, and the next step needs no round trip of its own.
//
// A replay may return before its first call, and must not succeed then either. So the settlement that gives back a
// job with a journal marks its row, and the journal of a marked job is read before its handler runs.
#pragma once

#include "core/engine/consume/deliver/job.hpp"
#include "core/foundation/runtime/timeline.hpp"
#include "features/workflow/call_gate.hpp"
#include "features/workflow/journal.hpp"
#include "features/workflow/step_writer.hpp"

namespace rowq::detail::workflow {

// Reads the job's records on first use. Thread safe.
class Recorder {
public:
    // The references must outlive it.
    Recorder(Store& store, StepWriter& writer, CallGate& gate, Id job)
        : store_(store), writer_(writer), gate_(gate), id_(std::move(job)) {}

    // Call before the handler's first step or wait.
    void watch(const std::shared_ptr<consume::Job>& job);
    [[nodiscard]] std::shared_ptr<consume::Job> job(); // throws Interrupted if it is gone
    [[nodiscard]] bool has_given_up() const;  // false if the job is gone, as after its settlement
    void read_records();                      // unless that has happened
    [[nodiscard]] bool was_deadline_lifted(); // before this run
    // Returns how many of the job's attempts came before its latest progress, and so no longer count.
    [[nodiscard]] int renewed_attempts(int attempt);
    // Returns when the job's first attempt was due. A retry overwrites that time in the job's row, so
    // after this call the settlement stores it. `due_at` is the time in the row.
    [[nodiscard]] Timestamp first_due_time(Timestamp due_at, int attempt);
    [[nodiscard]] const std::string& incarnation();

    // These are those of Journal.
    [[nodiscard]] Entry find(const CallName& call, const Names& members);
    void update(Entry entry) noexcept;
    [[nodiscard]] bool added(const std::string& name, const std::string& key);
    bool removed(const std::string& name, const std::string& key);
    // Does nothing if the records have not been read, or if the job's death has moved it to `queue` and the
    // handler there has made no call.
    void check_complete(const std::string& queue);

    // These throw Interrupted if the job has to stop: as far as the worker knows, or as the database says.
    void check_stop();
    void check_stop_in_database();
    [[noreturn]] void halt(const std::exception_ptr& cause);
    // For a mistake that another attempt would repeat.
    [[noreturn]] void kill_job(const std::string& message);
    [[noreturn]] void reject_ended() const;

    // Returns the record that is stored afterwards, which may have another worker's value.
    [[nodiscard]] Record store(Record record);
    // The parts of store(), for a caller's transaction. Call first_stored() after its rollback if the last
    // statement has changed no row, and otherwise stored() after its commit.
    [[nodiscard]] Effects statements_to_store(Record& record);
    [[nodiscard]] Record first_stored(const Record& own);
    void stored(Record& record);
    // For a record that the application's connection stores. Call stored_elsewhere() after the commit.
    [[nodiscard]] std::int64_t next_version();
    [[nodiscard]] Record read(const Record& own);
    void stored_elsewhere(Record& record);

    // Returns the failed parents as the job first saw them, given those that have failed now.
    [[nodiscard]] std::string failed_parents(std::string now_failed);

    // For a done job whose row stays. If the row becomes due again, its steps start afresh.
    void end_journal(Effects& effects);
    // `dead_letter_queue` is where a job that dies moves, or empty.
    void add_effects(
        lifecycle::Event event, const std::string& dead_letter_queue, Effects& effects);

private:
    [[nodiscard]] Journal& journal(); // needs the mutex
    [[nodiscard]] Journal& journal_for_call();
    void load();
    void apply_earlier_progress();
    void add_effects_of_death(const std::string& dead_letter_queue, Effects& effects);
    [[nodiscard]] Effects statements_for_progress(const Record& record);
    void wait_out_outage(const std::function<void()>& work) const;
    [[nodiscard]] Record try_to_store(Record& record, const Effects& changes);
    [[nodiscard]] bool store_if_job_may_go_on(const Record& record);

    Store& store_;
    StepWriter& writer_;
    CallGate& gate_;
    const Id id_;
    const std::string key_ = rowq::to_string(id_);

    std::once_flag is_watching_; // sets the next three members
    std::weak_ptr<consume::Job> job_;
    int attempt_ = 1;
    bool reads_requests_ = false;

    // When the database last confirmed that the job may go on, or min() if a step has run since.
    std::atomic<runtime::Time> confirmed_at_ = store_.timeline().now();
    std::atomic<bool> has_progressed_ = false;
    std::atomic<bool> has_journal_ = false; // it had one, or this run has made a call
    std::atomic<bool> is_loaded_ = false;   // the next three members no longer change
    std::string incarnation_;
    std::optional<claim::Effect> mark_; // see Store::mark_journal()
    bool was_deadline_lifted_ = false;

    std::mutex mutex_; // guards what follows; held while the records are read
    std::optional<Journal> journal_;
    std::int64_t last_version_ = 0;
    bool has_made_call_ = false;
    std::optional<Record> progress_, parents_, dead_letter_;
    std::optional<Record> first_due_; // does not change once the handler runs
};

} // namespace rowq::detail::workflow
