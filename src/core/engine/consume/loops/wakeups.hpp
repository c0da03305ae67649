// Tells a subscription that jobs may be due: after a push, a notification or a poll.
#pragma once

#include "core/engine/admission/admission.hpp"
#include "core/engine/consume/deliver/delivery_history.hpp"
#include "core/engine/consume/loops/claim_errors.hpp"
#include "core/engine/consume/loops/shared_intake.hpp"

#include <functional>
#include <optional>
#include <span>
#include <utility>

namespace rowq::detail::consume {

// The partition keys whose jobs have changed. Empty: any key may be among them.
using ChangedKeys = std::optional<std::vector<std::string>>;

// Thread safe. Nothing here waits for the database.
class Wakeups {
public:
    // All references must outlive this object. `question` is called with the mutex; see Poll::question.
    Wakeups(
        const SharedIntake& shared, const claim::Queue& queue, admission::Admission& admission,
        ClaimErrors& errors, const DeliveryHistory& history,
        std::function<const sql::Statement*()> question)
        : shared_(shared),
          queue_(queue),
          admission_(admission),
          errors_(errors),
          history_(history),
          question_(std::move(question)) {}

    // Triggers a claim.
    void wake();
    // Call when rowq has changed or removed jobs of these keys. Only a subscription that passes over keys claims.
    void wake_keys(const ChangedKeys& keys);

    // These two are for a caller that has the mutex and dispatches afterwards.
    void wake_locked();
    void claim_returned(bool found_jobs, runtime::Time now);

    [[nodiscard]] Intake::Load load() const;

    // See QueuePacer.
    void set_notifications(QueuePacer::Notifications state);
    void set_process_rate(double jobs_per_second);

    struct Poll : QueuePacer::Poll {
        const sql::Statement* question; // whether jobs are due; null: a claim must take its place
    };
    // Answer it with answer() or poll_failed().
    [[nodiscard]] std::optional<Poll> next_poll() const;

    struct Answer {
        enum class Kind : std::uint8_t { claim, found_jobs, found_nothing };
        Wakeups* to;
        Kind kind;
        QueuePacer::WakeEpoch epoch; // of the Poll
    };
    // Answers the polls of one broker's subscriptions at once, so that their claims share a round.
    static void answer(std::span<const Answer> answers);
    void poll_failed(const Error& error);

private:
    void apply(const Answer& answer, runtime::Time now);

    const SharedIntake& shared_;
    Intake& intake_ = shared_.intake;
    const claim::Queue& queue_;
    admission::Admission& admission_;
    ClaimErrors& errors_;
    const DeliveryHistory& history_;
    const std::function<const sql::Statement*()> question_;
    bool expects_job_ = false; // since wake(); guarded by the mutex
};

} // namespace rowq::detail::consume
