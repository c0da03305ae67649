// Writes through rowq::Tx commit with the ack, so they take effect exactly once.
#include "support/example_db.hpp"

#include <rowq/rowq.hpp>

#include <stdexcept>

struct Transfer {
    std::string to;
    long long cents = 0;
};
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(Transfer, to, cents)

constexpr auto jobs = rowq::table("jobs")
                          .id("id", rowq::generated)
                          .queue("queue")
                          .attempt("attempt", rowq::generated)
                          .payload("payload");

int main() {
    support::sql("CREATE TABLE jobs (id INTEGER PRIMARY KEY, queue TEXT NOT NULL,"
                 " attempt INTEGER NOT NULL DEFAULT 1, payload TEXT NOT NULL);"
                 "CREATE INDEX jobs_claim ON jobs (queue, id);"
                 "CREATE TABLE accounts (owner TEXT PRIMARY KEY, cents INTEGER NOT NULL);"
                 "INSERT INTO accounts VALUES ('ada', 0)");

    rowq::Broker broker{support::url};
    rowq::Publisher<std::string> receipts{broker, jobs, "receipts"};
    broker
        .subscribe(
            jobs, "transfers",
            [&](const Transfer& transfer, const rowq::Delivery& delivery, rowq::Tx& tx) {
                tx.run(
                    "UPDATE accounts SET cents = cents + $1 WHERE owner = $2", transfer.cents,
                    transfer.to);
                for (const auto& row : tx.run("SELECT * FROM accounts WHERE cents > $1", 0))
                    receipts.push(tx, row.get<std::string>("owner")); // commits with the update
                receipts.push_many(tx, {"audit", "archive"});
                if (delivery.attempt() == 1) throw std::runtime_error("the power went out");
            })
        .drain();
    broker.subscribe(jobs, "receipts", [](const std::string&) {}).drain();

    rowq::Publisher<Transfer>{broker, jobs, "transfers"}.push({"ada", 100});
    broker.run();

    support::expect(
        support::sql("SELECT cents FROM accounts WHERE owner = 'ada'") == "100",
        "ran twice, paid once");
}
