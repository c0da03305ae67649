// What a job stores about one use of a step or a wait, and how that fits into a row of rowq_promises.
#pragma once

#include "storage/sql/workflow/workflow.hpp"

namespace rowq::detail::workflow {

// The key of a record within its job.
struct StepName {
    // The comments give the record's value. Times are microseconds since 1970.
    enum class Type : char {
        step =
            's', // what the step has returned, or the fields message, type and data of StepFailed
        sleep = 'z',          // the end of the sleep
        event = 'e',          // the event's value, or NULL after the timeout
        signal = 'm',         // likewise
        any = 'r',            // the fields owner and value of the winner, or NULL after the timeout
        event_deadline = 'd', // the time at which the wait with the same name times out
        signal_deadline = 'M',
        any_deadline = 'R',
        // A job that is done stays done, so these three are stored only if a job has failed.
        jobs = 'a',      // for each failed job, the fields id, state, end and error
        parents = 'f',   // likewise
        job_group = 'g', // the fields cancelled, done and failed of JobGroupStatus
        start = 'b', // none: the job has started or was redriven, so its deadline no longer applies
        progress = 'p', // the latest attempt, other than the first, that has finished a step
        cutoffs = 'c',  // see Branches::cutoffs()
    };
    std::string incarnation = {}; // see StoredJob; steps with another one belong to an earlier job
    Type type = Type::step;
    std::size_t occurrence = 0; // counts the earlier uses of this type and name
    std::string name = {};

    [[nodiscard]] std::string text() const;
    [[nodiscard]] static std::optional<StepName> parse(std::string_view text);
    // A description without created_at cannot tell incarnations apart, so an empty one matches any.
    [[nodiscard]] static bool may_belong_to(std::string_view text, std::string_view incarnation);
    // The name by which an operator selects it: "mail", or "mail#3" for the third use.
    [[nodiscard]] std::string label() const;
    [[nodiscard]] bool is_deadline() const noexcept {
        return type == Type::event_deadline || type == Type::signal_deadline ||
               type == Type::any_deadline;
    }
    [[nodiscard]] bool is_internal() const noexcept {
        return type == Type::start || type == Type::progress || type == Type::cutoffs;
    }
    // The name of the record that has this wait's deadline. Empty if this type has no timeout.
    [[nodiscard]] std::optional<StepName> deadline() const;
};

struct Record {
    // All but the first are *failures*: an exception, a timeout, or a job that did not succeed. Journal
    // explains how a failure moves between them.
    enum class State : std::uint8_t {
        done,
        handled, // it is replayed for good
        seen,    // it is replayed until a run of the job fails
        retry,   // it is not replayed, so the step or wait runs again
    };
    StepName name = {};
    State state = State::done;
    std::optional<std::string> value = {};
    std::string arguments = {}; // a hash of a step's arguments, or empty if they are unknown
    // Positions in the order of all the job's records. A record can depend only on those that had
    // ended before it began.
    std::int64_t began = 0, ended = 0;
    std::int64_t stored_as = 0; // the `ended` of its row, or 0 if it has none
    int failed_attempts = 0;    // of a step that has attempts left
    Timestamp retry_at = {};
    bool follows_unrecorded_error =
        false; // the step ran in a `catch` that no step or wait had caused

    // When the handler gets the answer. That is `ended`, except for a sleep, which is stored at its start.
    [[nodiscard]] std::int64_t answer_position() const;

    // Leaves out the owner and the times; see Store::promise_of().
    [[nodiscard]] sql::Promise encoded() const;
    [[nodiscard]] static std::optional<Record> decode(
        sql::Promise row); // empty for an invalid name
};

// A value with several *fields* has a zero byte after each but the last. Only the last may contain one.
[[nodiscard]] std::string as_field(std::string text);
// Removes the first field from `fields`, and returns it.
[[nodiscard]] std::string take_field(std::string_view& fields);
[[nodiscard]] std::int64_t take_number(std::string_view& fields); // 0 if it is none

} // namespace rowq::detail::workflow
