// A batch handler sends up to a hundred documents to a search index in one call.
#include "support/example_db.hpp"

#include <rowq/rowq.hpp>

#include <algorithm>
#include <chrono>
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
                 "CREATE INDEX jobs_claim ON jobs (queue, id)");

    std::size_t indexed = 0;
    std::size_t calls = 0;
    rowq::Broker broker{support::url};
    broker
        .subscribe(
            jobs, "documents",
            [&](std::span<const std::string> documents) {
                ++calls;
                std::vector<rowq::Outcome> outcomes;
                for (const auto& document : documents) // one outcome per job, in order
                    outcomes.push_back(document.empty() ? rowq::drop() : rowq::ack());
                indexed += static_cast<std::size_t>(
                    std::count(outcomes.begin(), outcomes.end(), rowq::ack()));
                return outcomes;
            })
        .batch(100)
        .batch_wait(std::chrono::milliseconds(50))
        .drain();

    std::vector<std::string> documents(250, "Once upon a time");
    documents[7].clear();
    rowq::Publisher<std::string>{broker, jobs, "documents"}.push_many(documents);
    broker.run();

    support::expect(indexed == 249, "every document with a text was indexed");
    support::expect(calls == 3, "the handler was called three times");
}
