// One pool of workers serves three queues, by priority and by weight.
#include "support/example_db.hpp"

#include <rowq/rowq.hpp>

#include <string>

constexpr auto jobs =
    rowq::table("jobs").id("id", rowq::generated).queue("queue").payload("payload");

int main() {
    support::sql("CREATE TABLE jobs (id INTEGER PRIMARY KEY, queue TEXT NOT NULL, payload TEXT);"
                 "CREATE INDEX jobs_claim ON jobs (queue, id)");
    rowq::Broker broker{support::url};
    rowq::Publisher<std::string>{broker, jobs, "reports"}.push_many({"r", "r"});
    rowq::Publisher<std::string>{broker, jobs, "emails"}.push_many({"e", "e", "e", "e"});
    rowq::Publisher<std::string>{broker, jobs, "urgent"}.push_many({"U", "U"});

    std::string order;
    const auto handler = [&](const std::string& payload) { order += payload; };
    const rowq::WorkerPool pool{"main", 1};
    broker.subscribe(jobs, "urgent", handler).workers(pool, {.priority = 0}).drain();
    broker.subscribe(jobs, "emails", handler).workers(pool, {.priority = 1, .weight = 2}).drain();
    broker.subscribe(jobs, "reports", handler).workers(pool, {.priority = 1, .weight = 1}).drain();
    broker.run();

    std::cout << order << '\n'; // UUereere
    support::expect(order.size() == 8, "one worker has served all three queues");
}
