// Fairness: tenants share one queue, and one tenant's backlog does not delay the others.
#include "support/example_db.hpp"

#include <rowq/rowq.hpp>

int main() {
    std::string order;
    const auto make_report = [&](const std::string&, const rowq::Delivery& delivery) {
        order += delivery.partition_key().value() + " ";
    };

    rowq::Broker broker{support::url};
    // begin: fair
    const auto jobs = rowq::create_standard_table(broker, {.key_index = true});

    rowq::Publisher<std::string> reports{broker, jobs, "reports"};
    for (const char* tenant : {"bulk", "bulk", "bulk", "bulk", "gold", "gold", "gold", "tiny"})
        reports.push("monthly", {.partition_key = tenant});

    broker.subscribe(jobs, "reports", make_report)
        .fair({{"gold", 2}}) // two jobs per turn; other tenants get one
        .max_in_flight(1)    // only so that the order is exact
        .drain();
    broker.run();
    // end: fair

    support::expect(order == "bulk gold gold tiny bulk gold bulk bulk ", "the tenants took turns");
}
