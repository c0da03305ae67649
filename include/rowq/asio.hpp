// Handlers that are coroutines of Asio: thousands in work on a few threads.
#pragma once

#include <rowq/delivery.hpp>
#include <rowq/detail/handler.hpp>

#include <asio/any_io_executor.hpp>
#include <asio/awaitable.hpp>
#include <asio/co_spawn.hpp>
#include <asio/detached.hpp>

#include <exception>
#include <functional>
#include <memory>
#include <stdexcept>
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
        delivery.fail(std::runtime_error("the handler threw something that is no std::exception"));
    }
}

// g++ 12 destroys temporaries of a co_await twice, so what is awaited has a name.
inline asio::awaitable<Outcome> acked(asio::awaitable<void> running) {
    co_await std::move(running);
    co_return ack();
}

// Begins the handler's coroutine, and owns all that it refers to but the delivery. No template, since a coroutine's frame is a type that others see.
using Begin = std::function<asio::awaitable<Outcome>(const Delivery&)>;

// Destroyed before its end, as with its io_context, it returns the row.
inline asio::awaitable<void> run_coroutine(Begin begin, Delivery delivery) {
    std::exception_ptr thrown;
    Outcome outcome = ack();
    try {
        auto running = begin(delivery);
        outcome = co_await std::move(running);
    } catch (...) {
        thrown = std::current_exception();
    }
    if (thrown)
        fail(delivery, thrown);
    else
        delivery.settle_async(outcome);
}

template <class F, class Job>
[[nodiscard]] asio::awaitable<Outcome> begin_coroutine(
    F& handler, Job& job, const Delivery& delivery) {
    using Result = typename Signature<F>::result;
    constexpr bool acks = std::is_same_v<Result, asio::awaitable<void>>;
    constexpr bool reads_delivery = takes_behind_first<F, const Delivery&>;
    static_assert(
        acks || std::is_same_v<Result, asio::awaitable<Outcome>>,
        "a coroutine that handles rows returns asio::awaitable<rowq::Outcome> or asio::awaitable<void>");
    static_assert(
        reads_delivery || takes_behind_first<F>,
        "a coroutine that handles rows takes (T) or (T, const rowq::Delivery&)");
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
}

} // namespace detail

/// Makes a handler for Broker::subscribe() of one that returns asio::awaitable<Outcome>, or awaitable<void> (= ack), and takes (T) or
/// (T, const Delivery&), by value or const reference; both live until the coroutine has ended. It runs on `executor`, and its row is settled when it ends;
/// an exception follows Subscription::on_failure. Where the coroutine is destroyed first, the row returns.
///
/// Take the lease form, in which a row in work holds no connection, and say by Subscription::max_in_flight how many may be in work at once. The executor's
/// threads must run until the broker has stopped. Needs standalone Asio.
template <class F>
[[nodiscard]] auto on_executor(asio::any_io_executor executor, F handler) {
    using Job = detail::TakenBy<F>;
    return [executor = std::move(executor),
            handler = std::make_shared<F>(std::move(handler))](Job job, Delivery delivery) {
        auto begin = [handler, kept = std::make_shared<Job>(std::move(job))](const Delivery& row) {
            return detail::begin_coroutine(*handler, *kept, row);
        };
        asio::co_spawn(
            executor, detail::run_coroutine(std::move(begin), std::move(delivery)), asio::detached);
    };
}

} // namespace rowq
