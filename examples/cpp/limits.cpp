// Limits a queue to two jobs at once and 50 a second, however many workers there are.
#include "support/example_db.hpp"

#include <rowq/limit.hpp>
#include <rowq/rowq.hpp>

#include <atomic>
#include <thread>

using namespace std::chrono_literals;

int main() {
    rowq::Broker broker{support::url};
    const auto jobs = rowq::create_standard_table(broker);

    std::atomic<int> running = 0;
    std::atomic<bool> exceeded = false;
    const auto send_mail = [&](const std::string&) {
        if (++running > 2) exceeded = true;
        std::this_thread::sleep_for(50ms);
        --running;
    };

    // begin: limit
    broker.limit(jobs, {.queue = "mail", .concurrency = 2, .rate = rowq::Rate{50, 1s}});

    auto subscription = broker.subscribe(jobs, "mail", send_mail).workers(8);
    // end: limit
    subscription.drain();
    rowq::Publisher<std::string>{broker, jobs, "mail"}.push_many({"a", "b", "c", "d", "e", "f"});
    broker.run();
    support::expect(!exceeded, "at most two jobs ran at once");
}
