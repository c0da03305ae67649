// Pays an expense once it is approved. The testing kit skips the days that this would take.
#include "support/example_db.hpp"

#include <rowq/json.hpp>
#include <rowq/rowq.hpp>
#include <rowq/testing.hpp>
#include <rowq/workflow.hpp>

using namespace std::chrono_literals;

// begin: handler
void pay(const std::string& expense, const rowq::Delivery& delivery) {
    const rowq::Workflow flow{delivery};
    flow.step("ask", [&](rowq::Tx& tx) { tx.run("INSERT INTO requests VALUES (?)", expense); });

    const auto approver = flow.wait_for_event("approved:" + expense, 72h);
    if (!approver) {
        delivery.set_result("expired");
        return;
    }

    flow.sleep("time to object", 24h);
    const auto receipt = flow.step("pay", [&] { return "receipt for " + expense; });
    delivery.set_result(receipt + ", approved by " + *approver);
}
// end: handler

int main() {
    rowq::TestDatabase database;
    database.run("CREATE TABLE requests (expense TEXT)");
    rowq::TestBroker broker{database};
    const auto jobs = rowq::create_standard_table(broker);
    // begin: handler
    broker.subscribe(jobs, "expenses", pay);
    // end: handler

    rowq::Publisher<std::string> expenses{broker, jobs, "expenses"};
    const auto train = expenses.push("train", {.keep_result = 240h}).id;
    const auto yacht = expenses.push("yacht", {.keep_result = 240h}).id;
    broker.wait_until_quiet(); // both wait, and hold no worker

    // begin: approve
    const rowq::WorkflowClient client{broker, jobs};
    client.send_event("approved:train", "ada");
    // end: approve
    broker.advance(73h);

    support::expect(
        client.result(train).get() == "receipt for train, approved by ada", "one is paid");
    support::expect(client.result(yacht).get() == "expired", "the other has timed out");
    support::expect(database.run("SELECT * FROM requests").size() == 2, "each asked only once");
}
