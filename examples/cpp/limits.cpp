// Limits a queue to two jobs at once and 50 a second, however many workers there are.
#include "support/example_db.hpp"

#include <rowq/admin.hpp>
#include <rowq/control.hpp>
#include <rowq/rowq.hpp>

#include <atomic>
#include <thread>

using namespace std::chrono_literals;

constexpr auto jobs =
    rowq::table("jobs").id("id", rowq::generated).queue("queue").payload("payload");

int main() {
    support::sql(
        "CREATE TABLE jobs (id INTEGER PRIMARY KEY, queue TEXT NOT NULL, payload TEXT NOT NULL);"
        "CREATE INDEX jobs_claim ON jobs (queue, id)");
    rowq::Broker broker{support::url};
    rowq::migrate(broker, {.table = "jobs"}); // creates the control tables

    const rowq::Admin admin{broker, jobs};
    admin.declare_limit({.queue = "mail", .concurrency = 2, .rate = rowq::Rate{50, 1s}});

    std::atomic<int> running = 0;
    std::atomic<bool> exceeded = false;
    const auto send = [&](const std::string&) {
        if (++running > 2) exceeded = true;
        std::this_thread::sleep_for(20ms);
        --running;
    };
    broker.subscribe(jobs, "mail", send).workers(8).drain();
    rowq::Publisher<std::string>{broker, jobs, "mail"}.push_many({"a", "b", "c", "d", "e", "f"});
    broker.run();
    support::expect(!exceeded, "at most two jobs ran at once");
}
