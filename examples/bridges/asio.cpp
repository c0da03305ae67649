// Coroutine handlers: one thread waits for a thousand slow responses concurrently.
#include "support/example_db.hpp"

#include <rowq/asio.hpp>
#include <rowq/rowq.hpp>

#include <asio/executor_work_guard.hpp>
#include <asio/io_context.hpp>
#include <asio/steady_timer.hpp>
#include <asio/this_coro.hpp>
#include <asio/use_awaitable.hpp>

#include <string>
#include <thread>
#include <vector>

using namespace std::chrono_literals;

constexpr auto jobs = rowq::table("jobs")
                          .id("id", rowq::generated)
                          .locked_until("locked_until") // a leased job holds no connection
                          .payload("payload");

// Simulates a request to a slow server.
asio::awaitable<std::string> ask(std::string question) {
    asio::steady_timer answer(co_await asio::this_coro::executor, 200ms);
    co_await answer.async_wait(asio::use_awaitable);
    co_return question + "!";
}

int main() {
    support::sql("CREATE TABLE jobs (id INTEGER PRIMARY KEY, locked_until TEXT,"
                 " payload TEXT NOT NULL)");
    rowq::Broker broker{support::url};
    rowq::Publisher<std::string>{broker, jobs}.push_many(std::vector<std::string>(1'000, "well"));

    // begin: handler
    asio::io_context context;
    int answers = 0; // one thread runs all coroutines
    const auto handler = [&](const std::string& question) -> asio::awaitable<rowq::Outcome> {
        const std::string answer = co_await ask(question);
        ++answers;
        co_return answer == "well!" ? rowq::ack() : rowq::retry();
    };
    broker.subscribe(jobs, rowq::on_executor(context.get_executor(), handler))
        .max_in_flight(1'000)
        .drain();

    auto guard = asio::make_work_guard(context);
    std::thread thread([&] { context.run(); });
    broker.run(); // the context runs until the broker has stopped
    guard.reset();
    thread.join();
    // end: handler
    support::expect(answers == 1'000, "each question was answered once");
}
