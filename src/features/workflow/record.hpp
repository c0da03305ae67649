// What a job stores about its steps and waits, and how that fits into rows of rowq_promises.
#pragma once

#include "features/workflow/sql/workflow.hpp"

namespace rowq::detail::workflow {

// The primary key of a record within its job.
//
// An entry's key is its position, and not its name. Two workers that run one job therefore cannot store different
// entries for the same place.
struct RecordKey {
    enum class Type : char {
        entry = 'j',       // of the journal, or a member of one
        signal = 'm',      // one that is unread; see signals.hpp
        parents = 'f',     // its value has the parents that had failed when the job first asked
        dead_letter = 'd', // its value is the queue to which the job has moved at its death
        no_deadline = 'b', // the job's deadline was cleared, as by a redrive
        first_due =
            'u', // `until` is when the first attempt was due; a worker's `expires` counts from it
        progress =
            'p', // its value is the latest attempt, other than the first, that has finished a step
    };
    std::string incarnation =
        {}; // see StoredJob; records with another one belong to an earlier job
    Type type = Type::entry;
    std::size_t position = 0; // in the journal
    std::string name = {};    // of a member

    [[nodiscard]] std::string text() const;
    [[nodiscard]] static std::optional<RecordKey> parse(std::string_view text);
    // A description without created_at cannot tell incarnations apart, so an empty one matches any.
    [[nodiscard]] static bool may_belong_to(std::string_view text, std::string_view incarnation);
};

// What a handler asks for. A replay compares all of it, and nothing else.
struct CallName {
    // The comments give the value of a record that has ended.
    enum class Type : char {
        step = 's',      // what the step has returned, or encode_failure()
        parallel = 'p',  // the members' names as fields; the value of a member is that of a step
        sleep = 'z',     // none
        event = 'e',     // the event's value, or NULL after the timeout
        signal = 'm',    // likewise
        any = 'r',       // the fields owner and value of the winner, or NULL after the timeout
        jobs = 'a',      // for each failed job, the fields id, state, end and error
        job_group = 'g', // the fields cancelled, done and failed of JobGroupStatus
    };
    Type type = Type::step;
    std::string name = {};
    std::string key = {};

    [[nodiscard]] bool is_wait() const noexcept {
        return type != Type::step && type != Type::parallel;
    }
    [[nodiscard]] std::string label() const;     // "mail", or "mail[17]" with a key
    [[nodiscard]] std::string described() const; // for messages, as in `step "mail"`
    // NOLINTNEXTLINE(modernize-use-nullptr): clang-tidy 14 misreads the implicit comparison with 0
    friend auto operator<=>(const CallName&, const CallName&) = default;
};

struct Record {
    enum class State : std::uint8_t {
        open,           // it holds its place: a wait is pending, or a step has attempts left
        done,           // it has succeeded, or is a sleep, whose `until` tells the rest
        failed,         // for good: a step's last attempt, a timeout, or a job that did not succeed
        reopened,       // it had failed last when its job died, and a redrive tries it again
        in_transaction, // visible only if a step's function has committed rowq's transaction
    };
    RecordKey key = {};
    CallName call = {};
    std::size_t use = 1; // counts the calls with this name, which only a wait may repeat
    State state = State::done;
    std::optional<std::string> value = {};
    int failed_attempts = 0;
    std::optional<Timestamp> until = {}; // the end of a sleep, a timeout, or the next attempt
    std::int64_t version = 0;            // differs for each write, and grows within a job
    std::int64_t stored_as = 0;          // the version of its row, or 0 if it has none

    [[nodiscard]] bool has_ended() const noexcept {
        return state == State::done || state == State::failed;
    }
    [[nodiscard]] bool is_step() const noexcept {
        return key.type == RecordKey::Type::entry &&
               (call.type == CallName::Type::step || !key.name.empty());
    }
    // A job that has finished a step or begun a wait is half done, and abandoning it could do more
    // harm than finishing it late.
    [[nodiscard]] bool lifts_deadline(std::string_view incarnation) const;
    [[nodiscard]] std::string label() const; // see StepInfo::name

    // Leaves out the owner and the times; see Store::promise_of().
    [[nodiscard]] sql::Promise encoded() const;
    [[nodiscard]] static std::optional<Record> decode(sql::Promise row); // empty for an invalid key
};

// A value with several *fields* has a zero byte after each but the last. Only the last may contain one.
[[nodiscard]] std::string as_field(std::string text);
// Removes the first field from `fields`, and returns it.
[[nodiscard]] std::string take_field(std::string_view& fields);
[[nodiscard]] std::int64_t take_number(std::string_view& fields); // 0 if it is none

// The message is the first field, so that the beginning of the value shows it.
[[nodiscard]] std::string encode_failure(const StepFailed& failure);
[[nodiscard]] StepFailed failure_of(const Record& step);

} // namespace rowq::detail::workflow
