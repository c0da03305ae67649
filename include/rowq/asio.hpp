// Coroutines of standalone Asio as handlers, and rowq's blocking calls as awaitables. For Boost.Asio,
// include <rowq/boost_asio.hpp> instead. See docs/guides/coroutines.md.
#pragma once

#include <rowq/detail/asio_adapter.hpp>
#include <rowq/publisher.hpp>
#include <rowq/workflow.hpp>

#include <chrono>
#include <memory>
#include <string>
#include <type_traits>
#include <utility>

namespace rowq {
/// @cond
inline namespace ROWQ_ASIO_NAMESPACE {
namespace adapter = detail::ROWQ_ASIO_NAMESPACE;
/// @endcond

/// `asio::awaitable<T>`, or `boost::asio::awaitable<T>` with <rowq/boost_asio.hpp>.
/// @provisional
template <class T>
using Awaitable = adapter::net::awaitable<T>;

/// Adapts a coroutine for Broker::subscribe() or Kinds::add().
///
/// The job is settled when the coroutine finishes, or released if it is destroyed first, except during a step, which fails the attempt.
/// Exceptions
/// go to Subscription::on_failure(). Use the lease strategy, in which a running job holds no
/// connection, and set the concurrency with Subscription::max_in_flight().
///
/// The coroutine gets Asio's terminal cancellation on a timeout, a cancel or a lost claim, and when the
/// grace period of a shutdown ends. What it awaits then throws, and the job is settled as for a plain
/// handler that throws after seeing its stop token. If the coroutine catches the error and returns an
/// outcome while it still has its claim, that counts. If it returns nothing, it has given up, as by retry().
///
/// @param executor Runs the coroutines, each on a strand of its own, so it may have several threads.
///   They must keep running until the broker has stopped.
/// @param handler Takes (T) or (T, const Delivery&), with T by value or const reference. Both
///   arguments live until the coroutine finishes. Returns asio::awaitable<Outcome>, or
///   asio::awaitable<void> to ack. A job's result is given to Delivery::set_result().
/// @provisional
template <class Executor, class F>
[[nodiscard]] auto on_executor(const Executor& executor, F handler) {
    using Job = detail::JobTypeOf<F>;
    constexpr bool fits = std::is_convertible_v<const Executor&, adapter::net::any_io_executor>;
    static_assert(
        fits,
        "pass an executor, such as context.get_executor(); for one of Boost.Asio include <rowq/boost_asio.hpp>, and for one of standalone Asio <rowq/asio.hpp>");
    if constexpr (fits) {
        return [spawner = adapter::Spawner(executor),
                shared = std::make_shared<F>(std::move(handler))](Job job, Delivery&& delivery) {
            auto begin = [shared,
                          kept = std::make_shared<Job>(std::move(job))](const Delivery& owned) {
                return adapter::begin_coroutine(*shared, *kept, owned);
            };
            spawner.spawn(std::move(begin), std::move(delivery));
        };
    } else {
        return [](const std::string&) {}; // prevents further errors
    }
}

/// Calls a blocking function on another thread, and resumes the coroutine with its result or its exception.
///
/// Use it for any call of rowq that has no function of its own below, and for a whole transaction of your own:
/// `co_await async_call([&] { return flow.wait_for_signal("approved"); })`.
///
/// An `io_context` gets up to 32 threads for these calls, which block signals and exit when idle. Further calls wait
/// for a thread, so one call must not wait for another. A cancellation drops a call that has not begun, and throws
/// `operation_aborted`. One that has begun runs to its end and reports its real result. The destructor of
/// the `io_context` waits for it.
///
/// @param function Takes no arguments. It may refer to the variables of the suspended coroutine, and to objects that outlive
///   the `io_context`. Anything else may be gone if an exception leaves `io_context::run()`.
/// @provisional
template <class F>
[[nodiscard]] auto async_call(F&& function) {
    static_assert(
        !adapter::ReturnsAwaitable<F>, "the function is a coroutine: co_await it directly");
    adapter::refuse_temporaries<F>();
    return adapter::await_call<std::decay_t<std::invoke_result_t<F&>>>(
        [own = adapter::shared_function(std::forward<F>(function))] { return (*own)(); });
}

/// Publisher::push() through async_call(). Copies its arguments. If it throws `operation_aborted`, nothing was written.
/// @provisional
template <class T, class C, class Job = T, class Options = PushOptions>
[[nodiscard]] Awaitable<PushResult> async_push(
    const Publisher<T, C>& publisher, Job&& job, Options&& options) {
    static_assert(std::is_convertible_v<Job, T>, "the job is not of the publisher's type");
    adapter::refuse_temporaries<Job, Options>();
    const auto push = [publisher, own = T(std::forward<Job>(job)),
                       how = PushOptions(std::forward<Options>(options))] {
        return publisher.push(own, how);
    };
    return async_call(push);
}
/// Like the above, with the default options.
/// @provisional
template <class T, class C, class Job = T>
[[nodiscard]] Awaitable<PushResult> async_push(const Publisher<T, C>& publisher, Job&& job) {
    const PushOptions defaults;
    return async_push(publisher, std::forward<Job>(job), defaults);
}

/// Like WorkflowClient::result(). The wait holds no thread, and a cancellation ends it with `operation_aborted`.
/// @provisional
[[nodiscard]] inline Awaitable<JobResult> async_result(
    const WorkflowClient& client, const Id& job, Duration timeout) {
    return adapter::await_result(client, job, timeout);
}

/// Like Workflow::step(), for a coroutine handler.
///
/// @param function A coroutine without parameters, which runs on the handler's strand. If it returns, its value is
///   stored despite a cancellation. Any other function is as for Workflow::step(), may take a `Tx&`, and runs
///   through async_call().
/// @provisional
template <class F, class Options = StepOptions>
[[nodiscard]] auto async_step(
    const Workflow& flow, std::string_view name, F&& function, Options&& options) {
    adapter::refuse_temporaries<F, Options>();
    const auto own = adapter::shared_function(std::forward<F>(function));
    if constexpr (adapter::ReturnsAwaitable<F>) {
        using Value = typename adapter::Awaited<std::invoke_result_t<F&>>::type;
        return adapter::await_step<Value>(
            flow, std::string(name), options, [own] { return (*own)(); });
    } else {
        const auto step = [flow, named = std::string(name), own, how = StepOptions(options)] {
            return flow.step(named, *own, how);
        };
        return async_call(step);
    }
}
/// Like the above, with the default options.
/// @provisional
template <class F>
[[nodiscard]] auto async_step(const Workflow& flow, std::string_view name, F&& function) {
    const StepOptions defaults;
    return async_step(flow, name, std::forward<F>(function), defaults);
}

/// Begins the shutdown, and waits for its end through async_call(), so that the broker's coroutines can finish meanwhile. Do not await it in one
/// of them, which would wait for itself; call Broker::request_stop() there.
/// @provisional
[[nodiscard]] inline Awaitable<void> async_stop(Broker& broker) {
    broker.request_stop(); // at once, even if all threads are busy or the coroutine is cancelled
    return async_call([&broker] { broker.stop(); });
}

/// @cond
} // namespace ROWQ_ASIO_NAMESPACE
/// @endcond
} // namespace rowq
