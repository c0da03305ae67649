// A handler's view of a claimed job.
#pragma once

#include <rowq/codec.hpp>
#include <rowq/detail/access.hpp>
#include <rowq/detail/delivery_state.hpp>
#include <rowq/failure.hpp>
#include <rowq/headers.hpp>
#include <rowq/outcome.hpp>
#include <rowq/trace_context.hpp>
#include <rowq/value.hpp>

#include <exception>
#include <functional>
#include <memory>
#include <stop_token>
#include <string>

namespace rowq {

/// A move-only handle to a claimed job.
///
/// A handler that takes `const Delivery&` can inspect the job. One that takes `Delivery&&`
/// owns it, and may move it to any thread and settle it later.
///
/// @par Lifetime
/// An owned delivery may outlive its handler. Broker::stop() waits for it until the grace period
/// ends, then releases the job. Once the broker is destroyed, the delivery can be read and
/// destroyed but not settled.
/// @par Thread safety
/// Use from one thread at a time. stop_token() and abort_token() may be called from any thread.
class Delivery {
public:
    /// Creates an empty delivery, to be assigned later.
    Delivery() noexcept = default;

    /// Takes over the job and leaves the source empty.
    Delivery(Delivery&&) noexcept = default;
    /// Releases this delivery's job if it is unsettled, then takes over the other.
    Delivery& operator=(Delivery&& other) noexcept {
        if (this != &other) {
            release_if_unsettled();
            state_ = std::move(other.state_);
        }
        return *this;
    }

    /// Releases the job if it is unsettled. It is due again immediately and keeps its position.
    ~Delivery() { release_if_unsettled(); }

    /// Returns the value of the job's id column.
    [[nodiscard]] const Id& id() const { return state().content.id; }

    /// Returns the attempt number, starting at 1. Without an `attempt` column, this is the
    /// subscription's own count.
    [[nodiscard]] int attempt() const { return state().content.attempt; }

    /// Returns the queue name, or an empty string if the table has no queue column.
    [[nodiscard]] const std::string& queue() const { return state().content.queue; }

    /// Returns the job's kind as it is stored, or an empty string if it has none.
    [[nodiscard]] const std::string& kind() const { return state().content.kind; }

    /// Returns the partition key as text, or std::nullopt if the job has none.
    [[nodiscard]] const std::optional<std::string>& partition_key() const {
        return state().content.partition_key;
    }

    /// Returns the headers as JSON text, including header columns, or "{}" if there are none.
    [[nodiscard]] const Headers& headers() const { return state().content.headers; }

    /// Decodes the headers with DefaultCodec<T>. With <rowq/json.hpp>, T may be nlohmann::json or
    /// your own struct.
    /// @throws std::runtime_error if decoding fails. If that escapes from a single-job handler,
    ///   Subscription::on_decode_error() applies.
    template <class T>
    [[nodiscard]] T headers() const {
        return detail::decoded([&]() -> T { return DefaultCodec<T>{}.decode(headers()); });
    }

    /// With Table::row_json(), returns a hash of the columns that stay the same between attempts,
    /// for idempotency keys. The JSON itself changes with the attempt count and the lease.
    [[nodiscard]] std::optional<std::size_t> row_hash() const {
        return state().content.row_json_hash;
    }

    /// Returns the trace context in the job's headers, which is empty if there is no valid one.
    /// Pass it as PushOptions::trace to continue the trace.
    [[nodiscard]] TraceContext trace() const { return TraceContext::from_headers(headers()); }

    /// Returns a token that is triggered at an abort: when the job exceeds Subscription::timeout(),
    /// is cancelled or loses its lease or lock, and when the grace period of a shutdown ends. Pass
    /// it to work that should finish during a deploy.
    ///
    /// If a `void` handler has taken this token and returns after it was triggered, that counts as
    /// retry(). So it does once lost(), maybe_lost(), cancelled() or timed_out() has returned true.
    [[nodiscard]] std::stop_token abort_token() const {
        state().heeds_abort = true;
        return state().abort_token();
    }

    /// Like abort_token(), but also triggered as soon as a shutdown begins. Check it in work that
    /// would outlast the grace period.
    [[nodiscard]] std::stop_token stop_token() const { return state().stop_token(); }

    /// True once the lease or lock is known to be lost. Another worker may be running the job, and
    /// settle() will fail.
    [[nodiscard]] bool lost() const { return heeded(state().lost()); }

    /// True if lost() is, or once the lease has expired before the database answered its renewal.
    /// Another worker may be running the job, but settle() succeeds if none has taken it over.
    [[nodiscard]] bool maybe_lost() const { return heeded(state().maybe_lost()); }

    /// True once an operator has cancelled or deleted the job. It will not run again, unless it is
    /// redriven. An ack still completes it; any other outcome carries out the cancellation.
    [[nodiscard]] bool cancelled() const { return heeded(state().cancelled()); }

    /// True once the job has exceeded Subscription::timeout().
    [[nodiscard]] bool timed_out() const { return heeded(state().timed_out()); }

    /// True if the job was pushed with PushOptions::keep_result or into a job group.
    [[nodiscard]] ROWQ_API bool keeps_result() const;
    /// True if the push has asked for the result. The member of a job group keeps its result without
    /// that, but does not fail if the result cannot be kept.
    [[nodiscard]] ROWQ_API bool requires_result() const;
    /// Says that the job has produced a result that cannot be kept. If the job is acked, readers of
    /// the result get `reason` as JobResult::error. Does nothing unless keeps_result().
    /// @throws JobFailure with `reason` and the outcome dead_letter() if requires_result().
    ROWQ_API void omit_result(std::string_view reason) const;
    /// Sets the result that commits with the job's ack. Any other outcome discards it, and a later
    /// call replaces it. Does nothing unless keeps_result().
    /// @param value Text, or a type with a DefaultCodec.
    /// @throws JobFailure as omit_result(), which it calls if the value is encoded as more than 1 MiB.
    template <class T>
    void set_result(const T& value) const {
        if (keeps_result()) set_encoded_result(detail::encoded_bytes(value));
    }
    /// Says why the job has failed, for a batch handler, whose exception would fail all of its jobs.
    /// Unless the outcome is ack(), the job fails as by a JobFailure with this message and that outcome.
    /// For retry(), the failure policy chooses the outcome.
    void set_error(std::string message) const { state().error_message = std::move(message); }

    /// Reports how far the job has got. Sends nothing: the latest report goes out with the worker's
    /// next heartbeat, within a second. May be called from any thread.
    /// @param fraction Clamped to between 0 and 1.
    /// @param message Cut to 200 bytes.
    void set_progress(double fraction, std::string_view message = {}) const {
        state().set_progress(fraction, message);
    }

    /// Adds a line to the log of this run. Its end is stored in the history when the job is settled;
    /// see HistorySettings::log_bytes. Prints and sends nothing. May be called from any thread.
    /// @param text A newline is added unless it ends with one. Invalid UTF-8 is replaced.
    void log(std::string_view text) const { state().log(text); }
    /// Returns how many bytes of this run's log are kept. If it is 0, log() does nothing.
    [[nodiscard]] std::size_t log_limit() const { return state().log_limit(); }

    /// Settles an owned delivery and blocks until the database has committed.
    ///
    /// The delivery is empty afterwards, even on error. A job whose settlement failed is
    /// redelivered.
    ///
    /// @throws Error with one of these codes:
    /// - `lease_lost`, `lock_lost`: nothing was changed.
    /// - `database`, `connect`: the statement failed; check Error::outcome_unknown().
    /// - `invalid_config`: dead_letter() has no destination or dead state; the job was retried.
    /// - `closed`: the broker was destroyed and has released the job.
    void settle(Outcome outcome) { take_state()->settle(outcome); }

    /// Starts settling an owned delivery and leaves it empty.
    ///
    /// Does not wait for the database, unless the job's handler used a Tx. The observer is notified
    /// of the result.
    ///
    /// @param on_settled Called once, on any thread, with null after the commit or with the error
    ///   that settle() would throw. It blocks other settlements, so it must be quick and must not
    ///   throw or settle a delivery.
    void settle_async(Outcome outcome, std::function<void(const Error*)> on_settled = {}) {
        take_state()->settle_async(outcome, std::move(on_settled));
    }

    /// Settles an owned delivery as if its handler had thrown `error`: applies
    /// Subscription::on_failure() and notifies the observer. Blocks only as settle_async() does.
    void fail(const std::exception& error) { take_state()->fail(error); }

    /// False once settled or moved from; every other call then throws Error `closed`.
    [[nodiscard]] explicit operator bool() const noexcept { return state_ != nullptr; }

private:
    friend struct detail::Access;

    explicit Delivery(std::shared_ptr<detail::DeliveryState> state) noexcept
        : state_(std::move(state)) {}

    [[nodiscard]] detail::DeliveryState& state() const {
        if (!state_)
            throw Error(
                ErrorCode::closed,
                "the delivery was settled or moved: copy what you need from it before that");
        return *state_;
    }
    [[nodiscard]] std::shared_ptr<detail::DeliveryState> take_state() {
        static_cast<void>(state());
        return std::move(state_);
    }

    [[nodiscard]] bool heeded(bool is_aborted) const {
        if (is_aborted) state().heeds_abort = true;
        return is_aborted;
    }

    ROWQ_API void set_encoded_result(std::string value) const;
    void release_if_unsettled() noexcept {
        if (state_) state_->release_unsettled();
        state_.reset();
    }

    std::shared_ptr<detail::DeliveryState> state_;
};

} // namespace rowq
