// Handlers that are coroutines.
#if ROWQ_WITH_ASIO

#include "support/gate.hpp"
#include "support/matrix.hpp"
#include "support/threads.hpp"

#include <rowq/admin.hpp>
#include <rowq/asio.hpp>
#include <rowq/control.hpp>
#include <rowq/standard_table.hpp>

#include <asio/executor_work_guard.hpp>
#include <asio/io_context.hpp>
#include <asio/steady_timer.hpp>
#include <asio/this_coro.hpp>
#include <asio/thread_pool.hpp>
#include <asio/use_awaitable.hpp>
#include <asio/use_future.hpp>

#include <atomic>
#include <memory>
#include <stdexcept>
#include <string>
#include <system_error>
#include <thread>

namespace rowq::test { namespace {

using namespace std::chrono_literals;

// Runs an io_context on a separate thread.
class Coroutines : public QueueTest {
protected:
    void TearDown() override { end(); }
    // Destroys the io_context, including all unfinished coroutines.
    void end() {
        if (!context_) return;
        context_->stop();
        thread_.join();
        context_.reset();
    }
    [[nodiscard]] asio::any_io_executor executor() { return context_->get_executor(); }

private:
    std::unique_ptr<asio::io_context> context_ = std::make_unique<asio::io_context>();
    std::thread thread_{[this] {
        const auto more = asio::make_work_guard(*context_);
        context_->run();
    }};
};

ROWQ_CASES(Coroutines, cases_of(ClaimStrategy::lease));

asio::awaitable<void> pause(std::chrono::milliseconds span) {
    asio::steady_timer timer(co_await asio::this_coro::executor, span);
    co_await timer.async_wait(asio::use_awaitable);
}

TEST_P(Coroutines, ten_thousand_are_in_flight_on_few_threads_and_connections) {
    constexpr int rows = 10'000;
    insert_range(session(), 1, rows);
    std::atomic<int> in_flight = 0;
    std::atomic<std::ptrdiff_t> running = 0;
    Broker broker(database().url(), options().pool_size(8));
    broker
        .subscribe(
            jobs(), "q",
            on_executor(
                executor(),
                [&](std::string) -> asio::awaitable<void> {
                    if (++in_flight == rows) running = threads();
                    while (in_flight < rows) co_await pause(50ms);
                }))
        .max_in_flight(rows)
        .drain();
    broker.run();
    EXPECT_EQ(recorder->settled(Outcome::Type::ack), rows) << recorder->troubles();
    EXPECT_EQ(count(), 0);
    EXPECT_GT(running, 0);
    EXPECT_LT(running, 30);
}

TEST_P(Coroutines, settle_by_what_they_return_or_throw) {
    for (int id = 1; id <= 3; ++id) add({.id = id});
    Broker broker = this->broker();
    broker
        .subscribe(
            jobs(), "q",
            on_executor(
                executor(),
                [&](const std::string&, const Delivery& delivery) -> asio::awaitable<Outcome> {
                    co_await pause(1ms);
                    const auto id = to_string(delivery.id());
                    if (id == "2") throw std::runtime_error("not this one");
                    co_return id == "1" ? drop() : ack();
                }))
        .on_failure([](const std::exception& error, const Delivery& delivery) {
            EXPECT_STREQ(error.what(), "not this one");
            EXPECT_EQ(to_string(delivery.id()), "2");
            return retry_after(1h);
        })
        .poll_interval(often);
    broker.start();
    ASSERT_TRUE(eventually_settled(Outcome::Type::retry_after)) << recorder->troubles();
    ASSERT_TRUE(eventually_settled(Outcome::Type::drop));
    ASSERT_TRUE(eventually_settled(Outcome::Type::ack));
    EXPECT_EQ(recorder->all(BrokerEvent::Type::failed).at(0).text, "not this one");
    EXPECT_EQ(session().one("SELECT id FROM jobs"), "2");
}

TEST_P(Coroutines, release_their_jobs_when_destroyed) {
    add({.id = 1});
    Broker broker = this->broker();
    std::atomic<bool> begun = false;
    broker
        .subscribe(
            jobs(), "q",
            on_executor(
                executor(),
                [&](std::string) -> asio::awaitable<void> {
                    begun = true;
                    co_await pause(1h);
                }))
        .poll_interval(1h);
    broker.start();
    ASSERT_TRUE(eventually([&] { return begun.load(); }));
    // Delay the job so that it is not redelivered to the destroyed executor.
    session().run("UPDATE jobs SET retry_after = " + instant_from_now(database(), 3'600));
    end();
    EXPECT_TRUE(eventually_reported(BrokerEvent::Type::released));
}

TEST_P(Coroutines, that_hang_are_cancelled_by_their_timeout_and_the_queue_goes_on) {
    constexpr int rows = 200;
    insert_range(session(), 1, rows);
    asio::thread_pool pool(4);
    Broker broker = this->broker();
    // The short pauses make cancellations race with the coroutines' own progress, on several threads.
    const auto handler = [](const std::string&, const Delivery& delivery) -> asio::awaitable<void> {
        if (delivery.id().integer() % 2 == 0) co_await pause(1h);
        for (;;) co_await pause(1ms);
    };
    broker.subscribe(jobs(), "q", on_executor(pool.get_executor(), handler))
        .max_in_flight(20)
        .timeout(20ms)
        .on_failure([](const std::exception& error, const Delivery&) {
            EXPECT_TRUE(std::string(error.what()).starts_with("timed out after 20 ms"));
            return retry_after(1h);
        });
    broker.start();
    EXPECT_TRUE(eventually_settled(Outcome::Type::retry_after, rows));
    EXPECT_EQ(recorder->count(BrokerEvent::Type::timed_out), rows);
    EXPECT_EQ(recorder->count(BrokerEvent::Type::stuck), 0U);
}

TEST_P(Coroutines, that_time_out_before_they_start_fail_their_attempt) {
    add({.id = 1});
    asio::io_context busy;
    Broker broker = this->broker();
    const auto handler = [](const std::string&) -> asio::awaitable<void> { co_await pause(1h); };
    broker.subscribe(jobs(), "q", on_executor(busy.get_executor(), handler))
        .timeout(1ms)
        .on_failure([](const std::exception&, const Delivery&) { return retry_after(1h); });
    broker.start();
    ASSERT_TRUE(eventually_reported(BrokerEvent::Type::timed_out));
    EXPECT_TRUE(eventually([&] {
        busy.restart();
        busy.poll();
        return recorder->settled(Outcome::Type::retry_after) == 1;
    }));
}

TEST_P(Coroutines, are_cancelled_by_a_shutdown_a_cancel_and_a_lost_claim) {
    for (int id = 1; id <= 3; ++id) add({.id = id});
    std::atomic<int> begun = 0;
    std::atomic<int> cancelled = 0;
    Broker broker(database().url(), options().grace(100ms));
    migrate(broker);
    register_table(broker, jobs());
    const auto handler = [&](const std::string&) -> asio::awaitable<void> {
        ++begun;
        try {
            co_await pause(1h);
        } catch (const std::system_error& error) {
            if (error.code() == asio::error::operation_aborted) ++cancelled;
            throw;
        }
    };
    broker.subscribe(jobs(), "q", on_executor(executor(), handler)).max_in_flight(3).lease(3s);
    broker.start();
    ASSERT_TRUE(eventually([&] { return begun == 3; }));

    EXPECT_EQ(Admin(broker, jobs()).delete_job(1, 0ms), CancelResult::requested);
    EXPECT_TRUE(eventually([&] { return cancelled == 1 && count("id = 1") == 0; }));
    session().run("DELETE FROM jobs WHERE id = 2");
    EXPECT_TRUE(eventually([&] { return cancelled == 2; }));
    broker.stop();
    EXPECT_TRUE(eventually([&] { return cancelled == 3; }));
    EXPECT_EQ(count("id = 3 AND attempt = 1 AND locked_until IS NULL"), 1);
}

TEST_P(Coroutines, that_catch_their_cancellation_and_return_nothing_have_given_up) {
    add({.id = 1});
    Broker broker = this->broker();
    const auto handler = [](const std::string&) -> asio::awaitable<void> {
        try {
            co_await pause(1h);
        } catch (const std::system_error&) {
            co_return;
        }
    };
    broker.subscribe(jobs(), "q", on_executor(executor(), handler)).timeout(20ms).backoff(1h, 1h);
    broker.start();
    ASSERT_TRUE(eventually_reported(BrokerEvent::Type::settled));
    EXPECT_EQ(recorder->settled(Outcome::Type::retry_after), 1U);
}

TEST_P(Coroutines, that_end_before_their_cancellation_reaches_them_are_acked) {
    add({.id = 1});
    Broker broker = this->broker();
    const auto handler = [&](const std::string&) -> asio::awaitable<void> {
        EXPECT_TRUE(eventually_reported(BrokerEvent::Type::timed_out));
        co_return;
    };
    broker.subscribe(jobs(), "q", on_executor(executor(), handler)).timeout(500ms);
    broker.start();
    EXPECT_TRUE(eventually_settled(Outcome::Type::ack));
}

TEST_P(Coroutines, may_finish_in_the_grace_period) {
    add({.id = 1});
    std::atomic<bool> begun = false;
    Broker broker = this->broker();
    const auto handler = [&](const std::string&,
                             const Delivery& delivery) -> asio::awaitable<Outcome> {
        begun = true;
        while (!delivery.stop_token().stop_requested()) co_await pause(1ms);
        for (int i = 0; i < 5; ++i) co_await pause(1ms);
        co_return ack();
    };
    broker.subscribe(jobs(), "q", on_executor(executor(), handler));
    broker.start();
    ASSERT_TRUE(eventually([&] { return begun.load(); }));
    broker.stop();
    EXPECT_EQ(recorder->settled(Outcome::Type::ack), 1U) << recorder->troubles();
}

// Runs a coroutine on `executor`, and returns its result.
template <class F>
auto await_on(const asio::any_io_executor& executor, F coroutine) {
    return asio::co_spawn(executor, std::move(coroutine), asio::use_future).get();
}

TEST_P(Coroutines, push_run_steps_wait_for_results_and_stop_on_one_thread) {
    Broker worker = broker();
    const auto table = create_standard_table(worker, {.name = "flows"});
    int tries = 0, blocking_runs = 0;
    const auto flaky = [&]() -> asio::awaitable<std::string> {
        co_await pause(1ms);
        if (++tries == 1) throw std::runtime_error("not yet");
        co_return "a";
    };
    const auto declined = []() -> asio::awaitable<void> {
        co_await pause(1ms);
        throw StepFailed("declined", "no");
    };
    const auto handler = [&](const std::string& job,
                             const Delivery& delivery) -> asio::awaitable<void> {
        const Workflow flow(delivery);
        const auto loop = std::this_thread::get_id();
        std::string all = co_await async_step(flow, "blocking", [&](Tx&) {
            ++blocking_runs;
            return std::this_thread::get_id() == loop ? "on the loop" : job;
        });
        const StepOptions quickly{.backoff = 1ms};
        all += co_await async_step(flow, "flaky", flaky, quickly);
        try {
            co_await async_step(flow, "charge", declined);
        } catch (const StepFailed& failure) {
            all += failure.code();
        }
        co_await async_call([&] { flow.sleep("nap", 1ms); });
        delivery.set_result(all);
    };
    worker.subscribe(table, "q", on_executor(executor(), handler));
    worker.start();
    const Publisher<std::string> publisher(worker, table, "q");
    const WorkflowClient client(worker, table);
    const auto result = await_on(executor(), [&]() -> asio::awaitable<JobResult> {
        const PushOptions kept{.keep_result = 1h};
        const auto pushed = co_await async_push(publisher, "job ", kept);
        auto ended = co_await async_result(client, pushed.id, soon);
        co_await async_stop(worker);
        co_return ended;
    });
    EXPECT_EQ(result.value, "job adeclined") << recorder->troubles();
    EXPECT_EQ(blocking_runs, 1);
    EXPECT_EQ(worker.health().state, Health::State::stopped);
}

TEST_P(Coroutines, a_step_that_returns_after_a_cancellation_keeps_its_value) {
    Broker worker = broker();
    const auto table = create_standard_table(worker, {.name = "flows"});
    std::atomic<int> charges = 0;
    const auto charge = [&]() -> asio::awaitable<void> {
        try {
            co_await pause(1h);
        } catch (const std::system_error&) {
            ++charges; // the answer has come with the cancellation
        }
    };
    const auto handler = [&](const std::string&,
                             const Delivery& delivery) -> asio::awaitable<void> {
        const Workflow flow(delivery);
        co_await async_step(flow, "charge", charge);
        co_await pause(1ms);
    };
    Publisher<std::string>(worker, table, "q").push("");
    worker.subscribe(table, "q", on_executor(executor(), handler)).timeout(1s).backoff(1ms, 1ms);
    worker.start();
    ASSERT_TRUE(eventually_settled(Outcome::Type::ack)) << recorder->troubles();
    EXPECT_EQ(charges, 1);
}

TEST_P(Coroutines, put_their_jobs_off_once_their_context_is_gone) {
    Broker worker = broker();
    worker.subscribe(
        jobs(), "q",
        on_executor(executor(), [](const std::string&) -> asio::awaitable<void> { co_return; }));
    end();
    add({.id = 1});
    worker.start();
    EXPECT_TRUE(eventually_settled(Outcome::Type::snooze)) << recorder->troubles();
}

TEST(AsyncCalls, a_cancellation_drops_only_the_calls_that_have_not_begun) {
    constexpr int threads = 32, calls = threads + 8;
    asio::io_context context;
    Gate gate;
    std::atomic<int> begun = 0;
    int finished = 0, aborted = 0;
    std::array<asio::cancellation_signal, calls> signals;
    const auto call = [&]() -> asio::awaitable<void> {
        co_await async_call([&] { return ++begun, gate.wait(); });
    };
    for (auto& signal : signals)
        asio::co_spawn(
            context, call,
            asio::bind_cancellation_slot(signal.slot(), [&](const std::exception_ptr& error) {
                ++(error ? aborted : finished);
            }));
    context.poll();
    ASSERT_TRUE(eventually([&] { return begun == threads; }));
    for (auto& signal : signals) signal.emit(asio::cancellation_type::terminal);
    context.poll();
    EXPECT_EQ(aborted, calls - threads);
    gate.open();
    context.run();
    EXPECT_EQ(finished, threads);
    EXPECT_EQ(begun, threads);
}

TEST(AsyncCalls, the_destructor_of_a_context_waits_for_a_call) {
    std::atomic<bool> has_begun = false, has_ended = false;
    const auto call = [&]() -> asio::awaitable<void> {
        std::string local(100, 'x');
        co_await async_call([&] {
            has_begun = true;
            std::this_thread::sleep_for(50ms); // stands for a slow statement
            has_ended = local.back() == 'x';
        });
    };
    {
        asio::io_context context;
        asio::co_spawn(context, call, [](const std::exception_ptr&) {});
        context.poll();
        ASSERT_TRUE(eventually([&] { return has_begun.load(); }));
    }
    EXPECT_TRUE(has_ended);
}

}} // namespace rowq::test

#endif
