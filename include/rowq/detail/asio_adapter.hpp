// The implementation of <rowq/asio.hpp>: coroutines as handlers, and blocking calls as awaitables.
//
// g++ 12 destroys some temporaries in a co_await expression twice, so this file awaits only named objects.
#pragma once

#include <rowq/detail/asio_library.hpp>
#include <rowq/detail/blocking_calls.hpp>
#include <rowq/detail/handler.hpp>
#include <rowq/internal/step_call.hpp>
#include <rowq/workflow.hpp>

#include <algorithm>
#include <atomic>
#include <exception>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <stdexcept>
#include <stop_token>
#include <type_traits>
#include <utility>

namespace rowq::detail::ROWQ_ASIO_NAMESPACE {

inline void fail(Delivery& delivery, const std::exception_ptr& thrown) {
    try {
        std::rethrow_exception(thrown);
    } catch (const std::exception& error) {
        delivery.fail(error);
    } catch (const Interrupted&) {
        delivery.fail(std::runtime_error("a step or a wait was interrupted"));
    } catch (...) {
        delivery.fail(
            std::runtime_error("the handler threw something that is not a std::exception"));
    }
}

inline net::awaitable<Outcome> with_outcome(
    net::awaitable<void> running, const Delivery& delivery) {
    co_await std::move(running);
    co_return outcome_of_return({&delivery, 1});
}

// Starts the handler's coroutine and owns everything it refers to except the delivery. Type-erased
// so that the handler's type does not become part of an externally visible coroutine frame.
using Begin = std::function<net::awaitable<Outcome>(const Delivery&)>;

// The stop callback of a coroutine. A stop token fires on any thread, but a cancellation signal is not
// thread safe, so it is emitted on the coroutine's strand.
struct CancelCoroutine {
#if ROWQ_ASIO_CANCELS
    net::any_io_executor strand;
    std::weak_ptr<net::cancellation_signal> signal; // expires when the coroutine has ended
    std::weak_ptr<DeliveryState> job;

    void operator()() const {
        net::post(strand, [weak = signal, weak_job = job] {
            if (const auto state = weak_job.lock()) state->heeds_abort = true;
            if (const auto alive = weak.lock()) alive->emit(net::cancellation_type::terminal);
        });
    }
#else
    void operator()() const {}
#endif
};

// Runs the handler and settles the job. If this coroutine is destroyed early, for example with its
// io_context, the job is released.
inline net::awaitable<void> run_coroutine(Begin begin, Delivery delivery, CancelCoroutine cancel) {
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

inline void spawn_coroutine(const net::any_io_executor& executor, Begin begin, Delivery delivery) {
    const net::any_io_executor strand = net::make_strand(executor);
#if ROWQ_ASIO_CANCELS
    const auto signal = std::make_shared<net::cancellation_signal>();
    CancelCoroutine cancel{strand, signal, Access::shared_state(delivery)};
    // The completion handler owns the signal, which must last as long as the coroutine.
    net::co_spawn(
        strand, run_coroutine(std::move(begin), std::move(delivery), std::move(cancel)),
        net::bind_cancellation_slot(signal->slot(), [signal](const std::exception_ptr&) {}));
#else
    net::co_spawn(
        strand, run_coroutine(std::move(begin), std::move(delivery), {}),
        [](const std::exception_ptr&) {});
#endif
}

template <class F, class Job>
[[nodiscard]] net::awaitable<Outcome> begin_coroutine(
    F& handler, Job& job, const Delivery& delivery) {
    using Result = typename Signature<F>::result;
    constexpr bool acks = std::is_same_v<Result, net::awaitable<void>>;
    constexpr bool known = acks || std::is_same_v<Result, net::awaitable<Outcome>>;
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
            return with_outcome(call(), delivery);
        else
            return call();
    } else {
        return {}; // a static_assert has rejected the handler
    }
}

// The threads of one io_context. Its destructor waits for the calls that have begun, because they post to it.
class CallService final : public net::execution_context::service {
public:
    using key_type = CallService;

    explicit CallService(net::execution_context& context) : service(context) {}

    void run(std::function<void()> call) { calls_->run(std::move(call)); }

    // Lets a worker start a coroutine only while the context exists.
    struct Presence {
        std::mutex mutex;
        bool exists = true;
    };
    const std::shared_ptr<Presence> presence = std::make_shared<Presence>();

    [[nodiscard]] static CallService& of(const net::any_io_executor& executor) {
        return net::use_service<CallService>(net::query(executor, net::execution::context));
    }

private:
    void shutdown() override {
        std::unique_lock lock(presence->mutex);
        presence->exists = false;
        lock.unlock();
        calls_.reset();
    }

    std::optional<BlockingCalls> calls_{std::in_place};
};

// Starts the coroutines of a handler. Thread safe.
class Spawner {
public:
    explicit Spawner(net::any_io_executor executor) : executor_(std::move(executor)) {}

    void spawn(Begin begin, Delivery delivery) const {
        std::unique_lock lock(presence_->mutex);
        if (presence_->exists)
            return spawn_coroutine(executor_, std::move(begin), std::move(delivery));
        lock.unlock();
        delivery.fail(JobFailure(
            "the handler's executor was destroyed: stop the broker before that",
            snooze(std::chrono::seconds(10))));
    }

private:
    net::any_io_executor executor_;
    std::shared_ptr<CallService::Presence> presence_ = CallService::of(executor_).presence;
};

// A call, and the suspended coroutine that awaits it. Whoever takes it first, a thread or a cancellation, resumes that.
template <class Handler>
class PendingCall {
public:
    PendingCall(Handler handler, const std::function<void()>& call)
        : handler_(std::move(handler)), call_(call) {}

    void run() noexcept {
        if (is_taken_.exchange(true)) return;
        std::exception_ptr thrown;
        try {
            call_();
        } catch (...) {
            thrown = std::current_exception();
        }
        resume(std::move(thrown));
    }
    void abandon(std::exception_ptr cause) {
        if (!is_taken_.exchange(true)) resume(std::move(cause));
    }

private:
    void resume(std::exception_ptr thrown) {
        const net::any_io_executor executor = std::move(executor_);
        net::post(executor, [handler = std::move(handler_), error = std::move(thrown)]() mutable {
            handler(std::move(error));
        });
    }

    Handler handler_;
    const std::function<void()>& call_; // in the frame of the coroutine
    // Keeps io_context::run() from returning during the call.
    net::any_io_executor executor_ = net::prefer(
        net::get_associated_executor(handler_), net::execution::outstanding_work.tracked);
    std::atomic<bool> is_taken_ = false;
};

enum class Cancellation : bool { until_begun, never };

// Runs `call`, which must outlive the wait, on another thread. Awaiting it throws what the call throws.
inline net::awaitable<void> offload(
    const std::function<void()>& call, [[maybe_unused]] Cancellation cancellation) {
    const auto begin = [&call, cancellation](auto handler) {
        auto& service = CallService::of(net::get_associated_executor(handler));
#if ROWQ_ASIO_CANCELS
        auto slot = net::get_associated_cancellation_slot(handler);
#endif
        const auto pending =
            std::make_shared<PendingCall<decltype(handler)>>(std::move(handler), call);
#if ROWQ_ASIO_CANCELS
        if (cancellation == Cancellation::until_begun && slot.is_connected())
            slot.assign([weak = std::weak_ptr(pending)](net::cancellation_type) {
                if (const auto alive = weak.lock())
                    alive->abandon(
                        std::make_exception_ptr(SystemError(net::error::operation_aborted)));
            });
#else
        static_cast<void>(cancellation);
#endif
        try {
            service.run([pending] { pending->run(); });
        } catch (const std::system_error&) {
            pending->abandon(std::current_exception());
        }
    };
    return net::async_initiate<const net::use_awaitable_t<>&, void(std::exception_ptr)>(
        begin, net::use_awaitable);
}

template <class Result>
net::awaitable<Result> await_call(std::function<Result()> function) {
    if constexpr (std::is_void_v<Result>) {
        co_await offload(function, Cancellation::until_begun);
    } else {
        std::optional<Result> result;
        const std::function<void()> call = [&] { result.emplace(function()); };
        co_await offload(call, Cancellation::until_begun);
        co_return std::move(*result);
    }
}

// Polls at the pace of WorkflowClient::result(), but waits on a timer instead of a thread.
inline net::awaitable<JobResult> await_result(WorkflowClient client, Id job, Duration timeout) {
    using namespace std::chrono_literals;
    using Clock = net::steady_timer::clock_type;
    const auto began = Clock::now();
    const auto deadline = began + std::clamp<Duration>(timeout, 0ms, 24h * 36'525);
    JobResult result;
    const std::function<void()> read = [&] { result = client.result(job); };
    co_await offload(read, Cancellation::until_begun);
    net::steady_timer timer(co_await net::this_coro::executor);
    auto asked = began;
    while (result.state == ResultState::pending && Clock::now() < deadline) {
        // A slow answer earns a longer pause, so that many waits leave threads for the jobs that they wait for.
        const auto now = Clock::now();
        const auto pause = std::clamp<Clock::duration>((now - began) / 4, 2ms, 200ms) +
                           std::min<Clock::duration>(4 * (now - asked), 2s);
        timer.expires_at(std::min(deadline, now + pause));
        co_await timer.async_wait(net::use_awaitable);
        asked = Clock::now();
        try {
            co_await offload(read, Cancellation::until_begun);
        } catch (const Error& error) {
            if (!error.retryable() && error.code() != ErrorCode::connect) throw;
        }
    }
    co_return result;
}

template <class T>
struct Awaited {};
template <class T>
struct Awaited<net::awaitable<T>> : std::type_identity<T> {};

template <class F>
concept ReturnsAwaitable = requires {
    typename Awaited<std::invoke_result_t<F&>>::type;
};

template <class Value>
net::awaitable<Value> await_step(
    Workflow flow, std::string name, StepOptions options,
    std::function<net::awaitable<Value>()> function) {
    std::optional<StepCall> step;
    bool is_due = false;
    const std::function<void()> begin = [&] {
        is_due = step.emplace(flow.begin_step(name, options)).next().has_value();
    };
    co_await offload(begin, Cancellation::until_begun);

    std::string encoded;
    std::exception_ptr thrown;
    if (is_due) try {
            auto running = function();
            if constexpr (std::is_void_v<Value>) {
                co_await std::move(running);
            } else {
                const Value value = co_await std::move(running);
                encoded = workflow::encoded_returned_value(value);
            }
        } catch (...) {
            thrown = std::current_exception();
        }

    StepResult result;
    const std::function<void()> end = [&] {
        if (thrown)
            step->fail(0, thrown);
        else if (is_due)
            step->finish(0, std::move(encoded));
        result = std::move(step->end().front());
    };
    // The step's work is done, so its value is stored even if the coroutine has been cancelled meanwhile.
#if ROWQ_ASIO_CANCELS
    const bool throws_if_cancelled = co_await net::this_coro::throw_if_cancelled();
    co_await net::this_coro::throw_if_cancelled(false);
#endif
    std::exception_ptr halted;
    try {
        co_await offload(end, Cancellation::never);
    } catch (...) {
        halted = std::current_exception();
    }
#if ROWQ_ASIO_CANCELS
    co_await net::this_coro::throw_if_cancelled(throws_if_cancelled);
#endif
    if (halted) std::rethrow_exception(halted);
    co_return flow.value_of<Value>(result);
}

// `Argument` is the type of a forwarding reference.
template <class Argument>
inline constexpr bool survives_gcc_12 =
    std::is_lvalue_reference_v<Argument> || std::is_trivially_destructible_v<Argument> ||
    std::is_same_v<Argument, std::string>;

// Refuses arguments that g++ 12 would destroy twice (GCC bug 99576).
template <class... Arguments>
constexpr void refuse_temporaries() noexcept {
#if defined(__GNUC__) && !defined(__clang__) && __GNUC__ < 13
    static_assert(
        (survives_gcc_12<Arguments> && ...),
        "g++ 12 destroys a temporary struct or lambda in a co_await expression twice: put the job, the options or the lambda into a variable first, and pass that without std::move; a lambda may also capture by reference");
#endif
}

// Makes a function copyable, as std::function requires.
template <class F>
[[nodiscard]] auto shared_function(F&& function) {
    return std::make_shared<std::decay_t<F>>(std::forward<F>(function));
}

} // namespace rowq::detail::ROWQ_ASIO_NAMESPACE
