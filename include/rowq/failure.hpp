// Any exception fails a handler's job. These two tell rowq more about the failure.
#pragma once

#include <rowq/detail/api.hpp>
#include <rowq/outcome.hpp>

#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <utility>

namespace rowq {

/// Fails a job with a message and an outcome: `throw JobFailure("no such user", dead_letter())`.
/// Throw it from a handler, or pass it to Delivery::fail().
class ROWQ_API JobFailure : public std::runtime_error {
public:
    /// Describes a failure.
    /// @param message Logged, and recorded in the job's row.
    /// @param chosen Replaces the outcome of Subscription::on_failure(); max_attempts() still
    ///   applies. Where jobs cannot die, dead_letter() is ignored with a warning.
    /// @param more Recorded after the message but not logged, so it may quote the payload.
    explicit JobFailure(
        const std::string& message, std::optional<Outcome> chosen = {}, std::string more = {})
        : std::runtime_error(message),
          outcome_(chosen),
          details_(std::make_shared<const std::string>(std::move(more))) {}

    /// Returns the chosen outcome, if any.
    [[nodiscard]] std::optional<Outcome> outcome() const noexcept { return outcome_; }
    /// Returns the text that is recorded but not logged.
    [[nodiscard]] const std::string& details() const noexcept { return *details_; }

private:
    std::optional<Outcome> outcome_;
    std::shared_ptr<const std::string> details_; // shared, so that copying cannot throw
};

/// A JobFailure for a handler that enforces a timeout of its own, for example by killing a process.
/// The observer gets `timed_out` before `failed`, as it does with Subscription::timeout().
class ROWQ_API JobTimeout : public JobFailure {
public:
    using JobFailure::JobFailure;
};

/// Throw it from a handler that cannot start for a reason unrelated to its job, such as a lack of
/// memory. The job is released without using an attempt, and claims back off from 100 ms to 5 s.
class ROWQ_API HandlerNotStarted : public std::runtime_error {
public:
    using std::runtime_error::runtime_error;
};

} // namespace rowq
