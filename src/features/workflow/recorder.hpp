// Connects the Journal of one run to the database, and lets new work start only while the job is its own.
//
// Two workers can run one job, if the first has lost its claim without noticing. So a record is never
// overwritten: it is inserted, and the primary key decides. The loser goes on with the winner's value.
//
// No step starts after a cancel, a timeout, a shutdown or a lost claim. The worker learns of a cancel or of a
// lease's takeover only at its next poll or renewal, and many short steps fit in between. So the statement that
// stores a step also tests for both, and the next step needs no round trip of its own.
#pragma once

#include "engine/consume/job.hpp"
#include "features/workflow/branches.hpp"
#include "features/workflow/journal.hpp"
#include "features/workflow/step_writer.hpp"
#include "foundation/runtime/timeline.hpp"

namespace rowq::detail::workflow {

// Returns how many of a job's attempts came before its latest progress, and so no longer count.
[[nodiscard]] int read_renewed_attempts(Store& store, const Id& job, int attempt);

// Reads the job's records on first use. Thread safe.
class Recorder {
public:
    // The references must outlive it.
    Recorder(Store& store, StepWriter& writer, Branches& branches, Id job)
        : store_(store), writer_(writer), branches_(branches), id_(std::move(job)) {}

    // Call before the handler's first step or wait.
    void watch(const std::shared_ptr<consume::Job>& job);
    [[nodiscard]] bool had_records();
    [[nodiscard]] const std::string& incarnation();
    [[nodiscard]] const std::vector<StoredAnswer>& stored_answers();

    // These four are those of Journal. next() halts the run if the replay differs.
    [[nodiscard]] Record next(
        StepName::Type type, const std::string& name, const Journal::Arguments& arguments,
        const Branch& branch);
    [[nodiscard]] std::optional<Record> find(const StepName& name);
    void open_failure(Record& failure, const Branch& branch); // gives a new failure its position
    // Throws Interrupted if the job has to stop. Otherwise stores the failures that the work may depend on.
    void before_new_work(Record& record, const Branch& branch);

    // Throws Interrupted if the worker knows that the job has to stop.
    void check_stop();
    [[noreturn]] void halt(const std::exception_ptr& cause);
    // For a mistake that another attempt would repeat.
    [[noreturn]] void kill_job(const std::string& message);
    [[noreturn]] void reject_ended() const;

    // Returns the value that is stored afterwards, which may be another worker's.
    std::optional<std::string> store(Record& record);
    // The parts of store(), for a caller's transaction. Call first_value() after its rollback if the last
    // statement has changed no row, and otherwise stored() after its commit.
    [[nodiscard]] Effects statements_to_store(Record& record);
    [[nodiscard]] std::optional<std::string> first_value(const Record& own);
    void stored(Record& record);
    // Returns the value of a record that is no use of its own. Stores `value` if there is none yet.
    [[nodiscard]] std::string find_or_store(const StepName& name, std::string value);
    // Returns the failed parents as the job first saw them, given those that have failed now.
    [[nodiscard]] std::string failed_parents(std::string now_failed);

    void add_effects(lifecycle::Event event, Effects& effects);

private:
    [[nodiscard]] Journal& journal(); // needs the mutex
    void load();
    void apply_earlier_progress();
    void apply_earlier_cutoffs();
    void add_cutoffs(Journal::Changes& changes);
    void reject_skipped_compensation(const Branch& branch);
    void check_stop_in_database();
    [[nodiscard]] std::optional<std::string> try_to_store(Record& record, const Effects& changes);
    [[nodiscard]] bool store_if_job_may_go_on(const Record& record);

    Store& store_;
    StepWriter& writer_;
    Branches& branches_;
    const Id id_;
    const std::string key_ = rowq::to_string(id_);

    std::once_flag is_watching_; // sets the next three members
    std::weak_ptr<consume::Job> job_;
    int attempt_ = 1;
    bool reads_requests_ = false;

    // When the database last confirmed that the job may go on, or min() if a step has run since.
    std::atomic<runtime::Time> confirmed_at_ = store_.timeline().now();
    std::atomic<bool> has_caught_up_ = false; // with the earlier runs
    std::atomic<bool> has_progressed_ = false;
    std::atomic<bool> is_loaded_ = false; // the next three members no longer change
    std::string incarnation_;
    bool had_records_ = false;
    std::vector<StoredAnswer> stored_answers_;

    // Held while failures are stored, so that no new work starts before that. Lock it before `mutex_`. The write
    // may wait for the transaction of a parallel step, which needs `mutex_` to commit.
    std::mutex storing_failures_;
    std::mutex mutex_; // guards what follows; held while the records are read
    std::optional<Journal> journal_;
    bool knows_progress_ = false;
    std::optional<std::string> failed_parents_;
    std::int64_t progress_stored_as_ = 0;
};

} // namespace rowq::detail::workflow
