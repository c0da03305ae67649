// One pool of workers serves three queues, by priority and by weight.
#include "support/example_db.hpp"

#include <rowq/rowq.hpp>

#include <chrono>
#include <string>

using namespace std::chrono_literals;

int main() {
    rowq::Broker broker{support::url};
    const auto jobs = rowq::create_standard_table(broker);
    rowq::Publisher<std::string>{broker, jobs, "reports"}.push_many({"r", "r"});
    rowq::Publisher<std::string>{broker, jobs, "emails"}.push_many({"e", "e", "e", "e"});
    rowq::Publisher<std::string>{broker, jobs, "urgent"}.push_many({"u", "u"});

    std::string order;
    const auto handler = [&](const std::string& payload) { order += payload; };
    const auto begin = std::chrono::steady_clock::now();
    // begin: pool
    const rowq::WorkerPool pool{.name = "main", .workers = 1};
    broker.subscribe(jobs, "urgent", handler).workers(pool, {.priority = 0}).drain();
    broker.subscribe(jobs, "emails", handler).workers(pool, {.priority = 1, .weight = 2}).drain();
    broker.subscribe(jobs, "reports", handler).workers(pool, {.priority = 1}).drain();
    broker.run();
    // end: pool

    std::cout << order << '\n';
    support::expect(order.size() == 8, "one worker has served all three queues");
    // A claim that stalls for 3 s gives up its turn.
    if (std::chrono::steady_clock::now() - begin < 3s)
        support::expect(order.starts_with("uu"), "the urgent jobs came first");
}
