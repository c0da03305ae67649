// Steps whose work the caller does, for language bindings and coroutines. Workflow::begin_step() begins one.
#pragma once

#include <rowq/detail/api.hpp>
#include <rowq/workflow.hpp>

#include <exception>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace rowq {

namespace detail::workflow {
class OpenSteps;
}

/// A statement that the engine needs in the application's transaction.
struct StepStatement {
    std::string sql = {};   ///< has no parameters
    bool needs_row = false; ///< if its result has none, run nothing further and roll back
};

/// A step, or several parallel ones, whose work the caller does.
///
/// Call next() until it returns nothing, report each attempt with finish() or fail(), and then call end().
/// Those three do not throw: what goes wrong in them halts the run, and end() throws it.
///
/// Until the call has ended, its job is neither suspended nor settled. Destroying it before end() fails the job's
/// attempt, whatever the handler does. next(), finish() and fail() may be called on several threads at once.
class ROWQ_API StepCall {
public:
    /// Returns the index of a step to attempt now, or nothing if none is left or the job has to stop.
    [[nodiscard]] std::optional<std::size_t> next() const;
    /// Stores a step's value.
    void finish(std::size_t index, std::string value) const;
    /// Stores a failed attempt.
    /// @param outcome retry() applies the step's backoff, and retry_after() replaces it. snooze() uses no attempt.
    ///   With any other, the step has failed for good.
    void fail(std::size_t index, const StepFailed& failure, Outcome outcome) const;
    /// Stores a failed attempt as Workflow::step() does if its function throws `thrown`.
    void fail(std::size_t index, const std::exception_ptr& thrown) const;
    /// Returns how the steps have ended, in their order. Sends no statement. Call it once, and last.
    /// @throws Suspended if a step has attempts left, and whatever has halted the run.
    std::vector<StepResult> end();

    /// Lets a single step commit in the application's transaction, in place of finish(). Call it after next() and
    /// before the transaction begins, and run the statements first in it. Throws like end().
    [[nodiscard]] std::vector<StepStatement> first_statements() const;
    /// Returns the statements to run last before the commit. Throws like end().
    [[nodiscard]] std::vector<StepStatement> last_statements(std::string value) const;
    /// Call it after the commit, or after the rollback for a missing row. After an error, call fail() instead.
    void end_transaction() const;

    StepCall(StepCall&&) noexcept = default; ///< Takes over the call.
    StepCall& operator=(StepCall&&) noexcept =
        default; ///< Abandons this call, and takes the other.

private:
    friend class Workflow;
    explicit StepCall(std::shared_ptr<detail::workflow::OpenSteps> steps)
        : steps_(std::move(steps)) {}
    [[nodiscard]] detail::workflow::OpenSteps& steps() const;

    std::shared_ptr<detail::workflow::OpenSteps> steps_; // null once it has ended
};

} // namespace rowq
