// Reserves, charges and ships an order. If a step fails for good, undoes the earlier ones.
#include "support/example_db.hpp"

#include <rowq/json.hpp>
#include <rowq/rowq.hpp>
#include <rowq/testing.hpp>
#include <rowq/workflow.hpp>

#include <map>

using namespace std::chrono_literals;

std::map<std::string, std::string> calls; // by order

// Stands in for other services. The order "no charge" is refused at the charge.
void call(const std::string& action, const std::string& order) {
    calls[order] += action + ' ';
    if (order != "no " + action) return;
    if (action == "charge") throw rowq::StepFailed("declined", "the card has expired");
    throw std::runtime_error(action + " has failed");
}

// begin: saga
void fulfil(const std::string& order, const rowq::Delivery& delivery) {
    const rowq::Workflow flow{delivery};
    std::vector<std::string> undo;
    try {
        flow.step("reserve", [&] { call("reserve", order); });
        undo.emplace_back("release");
        flow.step("charge", [&] { call("charge", order); });
        undo.emplace_back("refund");
        flow.step("ship", [&] { call("ship", order); }, {.max_attempts = 2, .backoff = 1h});
        delivery.set_result("shipped");
    } catch (const rowq::StepFailed& failure) {
        for (; !undo.empty(); undo.pop_back())
            flow.step(undo.back(), [&] { call(undo.back(), order); });
        flow.sleep("before the apology", 1h); // the replay after it takes this path again
        delivery.set_result(failure.code());
    }
}
// end: saga

int main() {
    rowq::TestDatabase database;
    rowq::TestBroker broker{database};
    const auto jobs = rowq::create_standard_table(broker);
    broker.subscribe(jobs, "orders", fulfil).workers(1);

    rowq::Publisher<std::string>{broker, jobs, "orders"}.push_many(
        {"fine", "no charge", "no ship"});
    broker.advance(3h);
    broker.stop();

    support::expect(calls["fine"] == "reserve charge ship ", "one is shipped");
    support::expect(
        calls["no charge"] == "reserve charge release ", "a declined card is not tried again");
    support::expect(
        calls["no ship"] == "reserve charge ship ship refund release ", "the last is refunded");
}
