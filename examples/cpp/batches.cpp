// A batch handler sends up to a hundred documents to a search index in one call. Another archives
// its jobs in the transaction that acks them.
#include "support/example_db.hpp"

#include <rowq/rowq.hpp>

#include <span>
#include <vector>

constexpr auto jobs = rowq::table("jobs")
                          .id("id", rowq::generated)
                          .queue("queue")
                          .locked_until("locked_until")
                          .payload("payload");

int main() {
    support::sql("CREATE TABLE jobs (id INTEGER PRIMARY KEY, queue TEXT NOT NULL,"
                 " locked_until TEXT, payload TEXT NOT NULL);"
                 "CREATE INDEX jobs_claim ON jobs (queue, id);"
                 "CREATE TABLE archive (event TEXT)");

    std::vector<std::size_t> calls;
    const auto add_to_index = [&](std::span<const std::string> documents) {
        calls.push_back(documents.size());
    };
    rowq::Broker broker{support::url};
    // begin: batch
    rowq::Publisher<std::string> publisher{broker, jobs, "documents"};
    publisher.push_many(std::vector<std::string>(250, "Once upon a time"));

    const auto handler = [&](std::span<const std::string> documents) {
        add_to_index(documents); // one request; returning acks all these jobs
    };
    broker.subscribe(jobs, "documents", handler).batch(100).drain();
    // end: batch

    // begin: transaction
    const auto archive = [](std::span<const std::string> events, rowq::Tx& tx) {
        for (const auto& event : events) tx.run("INSERT INTO archive VALUES ($1)", event);
    };
    broker.subscribe(jobs, "events", archive).drain();
    // end: transaction
    rowq::Publisher<std::string>{broker, jobs, "events"}.push_many({"order", "pay", "ship"});
    broker.run();

    const std::vector<std::size_t> expected{100, 100, 50};
    support::expect(calls == expected, "the handler was called three times");
    support::expect(support::sql("SELECT count(*) FROM archive") == "3", "each event is archived");
}
