// Runs Asio coroutines as handlers, so that a few threads can keep thousands of jobs in flight.
#pragma once

#include <rowq/delivery.hpp>
#include <rowq/detail/handler.hpp>
#include <rowq/workflow.hpp>

#include <asio/any_io_executor.hpp>
#include <asio/awaitable.hpp>
#include <asio/bind_cancellation_slot.hpp>
#include <asio/cancellation_signal.hpp>
#include <asio/co_spawn.hpp>
#include <asio/post.hpp>
#include <asio/strand.hpp>

#include <exception>
#include <functional>
#include <memory>
#include <stdexcept>
#include <stop_token>
#include <type_traits>
#include <utility>

namespace rowq {

namespace detail {

inline void fail(Delivery& delivery, const std::exception_ptr& thrown) {
    try {
        std::rethrow_exception(thrown);
    } catch (const std::exception& error) {
        delivery.fail(error);
    } catch (...) {
        delivery.fail(
            std::runtime_error("the handler threw something that is not a std::exception"));
    }
}

// g++ 12 destroys temporaries in a co_await expression twice, so await only named objects.
inline asio::awaitable<Outcome> acked(asio::awaitable<void> running) {
    co_await std::move(running);
    co_return ack();
}

// Starts the handler's coroutine and owns everything it refers to except the delivery. Type-erased
// so that the handler's type does not become part of an externally visible coroutine frame.
using Begin = std::function<asio::awaitable<Outcome>(const Delivery&)>;

// The stop callback of a coroutine. A stop token fires on any thread, but a cancellation signal is not
// thread safe, so it is emitted on the coroutine's strand.
struct CancelCoroutine {
    asio::any_io_executor strand;
    std::weak_ptr<asio::cancellation_signal> signal; // expires when the coroutine has ended

    void operator()() const {
        asio::post(strand, [weak = signal] {
            if (const auto alive = weak.lock()) alive->emit(asio::cancellation_type::terminal);
        });
    }
};

// Runs the handler and settles the job. If this coroutine is destroyed early, for example with its
// io_context, the job is released.
inline asio::awaitable<void> run_coroutine(Begin begin, Delivery delivery, CancelCoroutine cancel) {
    std::exception_ptr thrown;
    Outcome outcome = ack();
    try {
        // Registered only now, because Asio would not start a coroutine that is already cancelled.
        const std::stop_callback<CancelCoroutine> on_abort(
            Access::state(delivery).abort_token(), std::move(cancel));
        auto running = begin(delivery);
        outcome = co_await std::move(running);
    } catch (const Suspended&) {
        outcome = snooze(std::chrono::seconds(0)); // the job waits, whatever its outcome
    } catch (...) {
        thrown = std::current_exception();
    }
    if (thrown)
        fail(delivery, thrown);
    else
        delivery.settle_async(outcome);
}

inline void spawn_coroutine(const asio::any_io_executor& executor, Begin begin, Delivery delivery) {
    const asio::any_io_executor strand = asio::make_strand(executor);
    const auto signal = std::make_shared<asio::cancellation_signal>();
    // The completion handler owns the signal, which must last as long as the coroutine.
    asio::co_spawn(
        strand, run_coroutine(std::move(begin), std::move(delivery), {strand, signal}),
        asio::bind_cancellation_slot(signal->slot(), [signal](const std::exception_ptr&) {}));
}

template <class F, class Job>
[[nodiscard]] asio::awaitable<Outcome> begin_coroutine(
    F& handler, Job& job, const Delivery& delivery) {
    using Result = typename Signature<F>::result;
    constexpr bool acks = std::is_same_v<Result, asio::awaitable<void>>;
    constexpr bool known = acks || std::is_same_v<Result, asio::awaitable<Outcome>>;
    constexpr bool reads_delivery = takes_after_job<F, const Delivery&>;
    constexpr bool arguments_fit = reads_delivery || takes_after_job<F>;
    static_assert(arguments_fit, "a coroutine handler must take (T) or (T, const rowq::Delivery&)");
    static_assert(
        !arguments_fit || known,
        "a coroutine handler must return asio::awaitable<void> or asio::awaitable<rowq::Outcome>; to keep a result, take a const rowq::Delivery& and call delivery.set_result(value)");
    if constexpr (arguments_fit && known) {
        const auto call = [&] {
            if constexpr (reads_delivery)
                return handler(job, delivery);
            else
                return handler(job);
        };
        if constexpr (acks)
            return acked(call());
        else
            return call();
    } else {
        return {}; // a static_assert has rejected the handler
    }
}

} // namespace detail

/// Adapts a coroutine for Broker::subscribe(). Requires standalone Asio.
///
/// The job is settled when the coroutine finishes, or released if it is destroyed first. Exceptions
/// go to Subscription::on_failure(). Use the lease strategy, in which a running job holds no
/// connection, and set the concurrency with Subscription::max_in_flight().
///
/// The coroutine gets Asio's terminal cancellation on a timeout, a cancel or a lost claim, and when the
/// grace period of a shutdown ends. What it awaits then throws, and the job is settled as for a plain
/// handler that throws after seeing its stop token. If the coroutine catches the error and returns an
/// outcome while it still has its claim, that counts.
///
/// @param executor Runs the coroutines, each on a strand of its own, so it may have several threads.
///   They must keep running until the broker has stopped.
/// @param handler Takes (T) or (T, const Delivery&), with T by value or const reference. Both
///   arguments live until the coroutine finishes. Returns asio::awaitable<Outcome>, or
///   asio::awaitable<void> to ack. A job's result is given to Delivery::set_result().
template <class F>
[[nodiscard]] auto on_executor(asio::any_io_executor executor, F handler) {
    using Job = detail::JobTypeOf<F>;
    return [executor = std::move(executor),
            handler = std::make_shared<F>(std::move(handler))](Job job, Delivery delivery) {
        auto begin = [handler,
                      kept = std::make_shared<Job>(std::move(job))](const Delivery& owned) {
            return detail::begin_coroutine(*handler, *kept, owned);
        };
        detail::spawn_coroutine(executor, std::move(begin), std::move(delivery));
    };
}

} // namespace rowq
