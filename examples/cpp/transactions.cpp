// Writes through rowq::Tx commit with the ack, so they take effect exactly once.
#include "support/example_db.hpp"

#include <rowq/json.hpp>
#include <rowq/rowq.hpp>

#include <stdexcept>

using namespace std::chrono_literals;

struct Transfer {
    std::string to;
    long long cents = 0;
};
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(Transfer, to, cents)

int main() {
    rowq::Broker broker{support::url};
    const auto jobs = rowq::create_standard_table(broker);
    support::sql("CREATE TABLE accounts (owner TEXT PRIMARY KEY, cents INTEGER NOT NULL);"
                 "INSERT INTO accounts VALUES ('ada', 0)");

    // begin: handler
    rowq::Publisher<std::string> receipts{broker, jobs, "receipts"};
    const auto pay = [receipts](
                         const Transfer& transfer, const rowq::Delivery& delivery, rowq::Tx& tx) {
        tx.run(
            "UPDATE accounts SET cents = cents + $1 WHERE owner = $2", transfer.cents, transfer.to);
        receipts.push(tx, transfer.to); // commits with the update
        if (delivery.attempt() == 1) throw std::runtime_error("a failure after both writes");
    };
    auto transfers = broker.subscribe(jobs, "transfers", pay);
    // end: handler
    transfers.backoff(10ms, 10ms).poll_interval(20ms).drain();

    rowq::Publisher<Transfer>{broker, jobs, "transfers"}.push({"ada", 100});
    broker.run();

    support::expect(
        support::sql("SELECT cents FROM accounts WHERE owner = 'ada'") == "100",
        "ran twice, paid once");
    support::expect(
        support::sql("SELECT count(*) FROM rowq_jobs WHERE queue = 'receipts'") == "1",
        "there is one receipt");
}
