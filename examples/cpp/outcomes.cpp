// The outcomes that a handler can return, and what happens when it throws.
#include "support/example_db.hpp"

#include <rowq/rowq.hpp>

#include <atomic>
#include <stdexcept>

using namespace std::chrono_literals;

constexpr auto jobs = rowq::table("jobs")
                          .id("id", rowq::generated)
                          .queue("queue")
                          .due_at("due", rowq::generated)
                          .attempt("attempt", rowq::generated)
                          .failed_at("failed_at")
                          .errors("errors")
                          .payload("payload");

int main() {
    support::sql("CREATE TABLE jobs (id INTEGER PRIMARY KEY, queue TEXT NOT NULL,"
                 " due TEXT NOT NULL DEFAULT '2000-01-01 00:00:00.000000',"
                 " attempt INTEGER NOT NULL DEFAULT 1, payload TEXT NOT NULL,"
                 " failed_at TEXT, errors TEXT);"
                 "CREATE INDEX jobs_claim ON jobs (queue, due, id) WHERE failed_at IS NULL");

    std::atomic<int> runs = 0;
    rowq::Broker broker{support::url};
    broker
        .subscribe(
            jobs, "mail",
            [&](const std::string& payload, const rowq::Delivery& delivery) {
                ++runs;
                if (payload == "duplicate") return rowq::drop();
                if (payload == "hopeless") return rowq::dead_letter();
                if (payload == "throttled" && delivery.attempt() == 1)
                    return rowq::retry_after(100ms);
                if (payload == "flaky" && delivery.attempt() == 1) return rowq::retry();
                if (payload == "broken") throw std::runtime_error("mail server unavailable");
                return rowq::ack();
            })
        .max_attempts(3)      // "broken" is tried three times, and is then dead
        .backoff(10ms, 100ms) // the delays after an exception
        .poll_interval(20ms)
        .drain();

    rowq::Publisher<std::string> publisher{broker, jobs, "mail"};
    publisher.push_many({"fine", "duplicate", "hopeless", "throttled", "flaky", "broken"});
    broker.run();

    support::expect(runs == 10, "1 + 1 + 1 + 2 + 2 + 3 runs");
    support::expect(
        support::sql("SELECT group_concat(payload) FROM"
                     " (SELECT payload FROM jobs WHERE failed_at IS NOT NULL ORDER BY payload)") ==
            "broken,hopeless",
        "only these two are dead");
    support::expect(
        support::sql("SELECT json_extract(errors, '$[2].message') FROM jobs"
                     " WHERE payload = 'broken'") == "mail server unavailable",
        "the third failure is recorded too");
    support::expect(
        support::sql("SELECT count(*) FROM jobs WHERE failed_at IS NULL") == "0",
        "the others are done");
}
