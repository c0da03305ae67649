// The options and exceptions of durable steps. <rowq/workflow.hpp> runs them.
#pragma once

#include <rowq/detail/api.hpp>
#include <rowq/failure.hpp>

#include <atomic>
#include <chrono>
#include <cstdint>
#include <exception>
#include <functional>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <typeinfo>

namespace rowq {

namespace detail::workflow {
class StepCall;
}

/// How Workflow::step() retries a step, and recognises it in a later run.
struct StepOptions {
    /// How often the step is tried before its handler sees the failure. These are not attempts of the job.
    int max_attempts = 1;
    /// The delay before the second attempt. It doubles each time, and jitter cuts it by up to half. Meanwhile the
    /// job waits as in a sleep, and so holds no worker.
    std::chrono::milliseconds backoff = std::chrono::seconds(1);
    std::chrono::milliseconds max_backoff = std::chrono::hours(1); ///< where the doubling ends
    /// What the step works on, such as the item of a loop. Its value is replayed only for the same arguments. If a
    /// later run has others, the job dies. Only a hash is stored. Default: nothing is compared.
    std::string arguments = {};
    /// For language bindings: `arguments` is a guess, so compare it only if the step's name is used repeatedly.
    bool arguments_are_inferred = false;
};

/// Thrown by Workflow::step() in place of the exception of a step's last attempt.
///
/// A replay cannot rebuild an exception of any type. So every run gets this one, and takes the same `catch`. If it
/// leaves the handler, Subscription::on_failure() sees the original exception where there is one.
class ROWQ_API StepFailed : public JobFailure {
public:
    /// Describes a failure. A step may throw it itself, to pass `data` to its handler.
    /// @param failure Its message is stored. An outcome other than a retry ends the step's attempts, and
    ///   retry_after() replaces their backoff.
    StepFailed(
        const JobFailure& failure, std::string type, std::string data = {},
        std::exception_ptr cause = {})
        : JobFailure(failure),
          parts_(std::make_shared<const Parts>(
              Parts{std::move(type), std::move(data), std::move(cause)})) {}

    /// Whether the step threw exactly the type E. The answer is the same in every run.
    template <class E>
    [[nodiscard]] bool is() const noexcept {
        return type() == typeid(E).name();
    }
    /// Names the type of the exception. Empty if that is unknown, or if the step was abandoned.
    [[nodiscard]] const std::string& type() const noexcept { return parts_->type; }
    /// Returns what was passed to the constructor; may be binary.
    [[nodiscard]] const std::string& data() const noexcept { return parts_->data; }
    /// Returns the original exception. Null in a replay, so use it only for logging.
    [[nodiscard]] std::exception_ptr cause() const noexcept { return parts_->cause; }

    /// How many bytes of the message, of the type and of the data are stored.
    static constexpr std::size_t max_bytes = 65'536;

private:
    struct Parts {
        std::string type, data;
        std::exception_ptr cause;
    };
    std::shared_ptr<const Parts> parts_; // shared, so that copying cannot throw
};

/// Thrown by a Workflow to leave the handler of a job that has to wait. It is no std::exception.
/// Catching it is safe: the job waits, whatever outcome its delivery then gets.
struct ROWQ_API Suspended {};

/// Thrown by a Workflow instead of starting a step after a cancel, a timeout, a shutdown or a lost claim. It is
/// no std::exception. Catching it is safe: the job does not end as done, and only a timeout uses an attempt.
struct ROWQ_API Interrupted {};

/// For language bindings: what has become of one step or wait. rowq writes it, and any thread may read it.
///
/// The *answer* of a call is its value or its failure. Each answer has a *position*, a positive number that is
/// higher than those of the job's earlier answers. A replay keeps it. A sleep is answered when it ends.
struct CallProgress {
    std::atomic<std::int64_t> position =
        0;                                ///< set at the end of the call; 0 if nothing is recorded
    std::atomic<bool> has_waited = false; ///< the call did not find its answer at once
    /// The call has failed and the job has not gone on yet, so the job's retry would repeat the call.
    std::atomic<bool> has_open_failure = false;
};

/// For language bindings: an answer that an earlier run of the job has stored.
struct StoredAnswer {
    std::int64_t position = 0; ///< see CallProgress
    std::string name;          ///< of the step or wait
};

/// One of the parallel lines of work in a handler. Each thread that a handler starts is one, so only coroutines
/// and language bindings need this type; see Workflow::in_branch().
struct Branch {
    static constexpr std::uint64_t main = 0; ///< the branch that starts and joins the others
    std::uint64_t id = main;                 ///< unique within one run of the handler
    bool is_in_catch = false; ///< it is handling an exception, which may be that of another branch
    /// It may be reacting to the failures up to this position, because it has joined a failed branch or was
    /// started after a failure. 0 means none. Default: the failures before its first call.
    std::optional<std::int64_t> follows_failures_up_to = {};
    std::shared_ptr<CallProgress> progress =
        {};                    ///< if you set it, use this object for one call only
    std::stop_token stop = {}; ///< makes its waits throw Interrupted, without affecting the job
    /// Whether a branch is at work outside the given number of waits, which are all the calls in progress. A wait
    /// asks on its own thread, before it suspends the job. The function must not throw.
    /// Default: a busy branch is noticed when its next call is refused.
    std::function<bool(std::size_t waits)> others_are_busy = {};
};

/// A step whose work is not one function call; see Workflow::begin_step().
///
/// Until the step has ended, its job is neither suspended nor settled, so do not wait on the thread that has to end
/// it. Destroying it before that abandons the step, which counts as a failure. Use it on one thread at a time.
class ROWQ_API Step {
public:
    /// Returns the value from an earlier run. If there is none, do the work and call finish() or fail().
    [[nodiscard]] const std::optional<std::string>& replayed() const noexcept { return replayed_; }
    /// Stores the value. Returns the stored one, which may be another worker's. Throws like Workflow::step().
    std::string finish(std::string value);
    /// Ends an attempt, and waits for the backoff if the step has attempts left. Throws like a wait.
    /// @returns True if the work is to be done again, and false if the handler is to see the failure.
    [[nodiscard]] bool fail(const StepFailed& failure);

    Step(Step&&) noexcept = default;            ///< Takes over the step.
    Step& operator=(Step&&) noexcept = default; ///< Abandons this step, and takes over the other.

private:
    friend class Workflow;
    Step() = default;
    [[nodiscard]] std::shared_ptr<detail::workflow::StepCall> take_call();

    std::shared_ptr<detail::workflow::StepCall> call_; // null once it has ended
    std::optional<std::string> replayed_;
};

} // namespace rowq
