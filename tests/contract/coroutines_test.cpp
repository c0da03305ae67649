// Handlers that are coroutines.
#if ROWQ_WITH_ASIO

#include "support/matrix.hpp"
#include "support/threads.hpp"

#include <rowq/asio.hpp>

#include <asio/executor_work_guard.hpp>
#include <asio/io_context.hpp>
#include <asio/steady_timer.hpp>
#include <asio/this_coro.hpp>
#include <asio/use_awaitable.hpp>

#include <atomic>
#include <memory>
#include <stdexcept>
#include <string>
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
    EXPECT_EQ(recorder->settled(Outcome::Kind::ack), rows) << recorder->troubles();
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
    ASSERT_TRUE(eventually_settled(Outcome::Kind::retry_after)) << recorder->troubles();
    ASSERT_TRUE(eventually_settled(Outcome::Kind::drop));
    ASSERT_TRUE(eventually_settled(Outcome::Kind::ack));
    EXPECT_EQ(recorder->all(Event::Kind::failed).at(0).text, "not this one");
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
    EXPECT_TRUE(eventually_reported(Event::Kind::released));
}

}} // namespace rowq::test

#endif
