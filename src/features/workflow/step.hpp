// Runs a step or several parallel ones: replays their outcomes, or lets a caller make attempts and stores them.
//
// A step makes one attempt per run. If it fails and has attempts left, its job is postponed, and a replay comes
// back to it. The handler sees a failure only after it has been stored for good.
#pragma once

#include "core/foundation/base/backoff.hpp"
#include "features/workflow/call.hpp"

#include <rowq/internal/step_call.hpp>

namespace rowq::detail::workflow {

// Implements rowq::StepCall, whose comments apply.
class OpenSteps {
public:
    // `members`: those of a parallel call.
    OpenSteps(
        std::shared_ptr<Run> run, std::string_view name, const std::optional<Names>& members,
        const StepOptions& options);
    ~OpenSteps();
    OpenSteps(const OpenSteps&) = delete;
    OpenSteps& operator=(const OpenSteps&) = delete;

    [[nodiscard]] std::optional<std::size_t> next() noexcept;
    void finish(std::size_t index, std::string value) noexcept;
    void fail(std::size_t index, const StepFailed& failure, Outcome outcome) noexcept;
    [[nodiscard]] std::vector<StepResult> end();

    // The step's row is stored as open beforehand, and the application's transaction updates it by its version. So
    // the update finds no row in another database, or once another worker has taken the step over. It needs no
    // lock on the job's row, and works with every claim strategy and isolation level.
    [[nodiscard]] std::vector<StepStatement> first_statements();
    [[nodiscard]] std::vector<StepStatement> last_statements(std::string value);
    void end_transaction() noexcept;

    [[nodiscard]] std::size_t unstarted() const;
    [[nodiscard]] Run& run() const noexcept { return *call_.run; }
    [[nodiscard]] Record& record(std::size_t index) const { return *records_.at(index); }
    void check_size(const Record& step, const std::string& value) const;

    // Calls `work`, and halts the run with whatever it throws.
    void halt_on_exception(const std::function<void()>& work) const noexcept;

private:
    void choose_attempts();
    void store_start(); // of a single step, as an open entry; only the first call does so
    void store_failure(Record& step, const StepFailed& failure, Outcome outcome);
    [[nodiscard]] std::vector<StepStatement> statements_to_change(Record changed);
    [[noreturn]] void reject_own_commit() const;

    const StepOptions options_;
    Call call_;
    std::vector<Record*> records_; // in the caller's order; each is used by one thread at a time
    bool is_replay_ = false;
    bool has_stored_start_ = false;
    bool has_ended_ = false;
    std::optional<Record> uncommitted_; // the step's row, as the application's transaction sees it

    mutable std::mutex mutex_; // guards what follows
    std::deque<std::size_t> unstarted_;
    std::optional<JobFailure> first_failure_; // of those that are retried; the run ends with it
    PauseScope pause_ = PauseScope::none;     // the widest that a step has asked for
};

} // namespace rowq::detail::workflow
