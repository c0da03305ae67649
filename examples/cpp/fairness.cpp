// Fairness: tenants share one queue, and one tenant's backlog does not delay the others.
#include "support/example_db.hpp"

#include <rowq/rowq.hpp>

constexpr auto reports = rowq::table("reports")
                             .id("id", rowq::generated)
                             .partition_key("tenant")
                             .locked_until("locked_until")
                             .payload("name");

int main() {
    support::sql("CREATE TABLE reports (id INTEGER PRIMARY KEY, tenant TEXT,"
                 " locked_until TEXT, name TEXT NOT NULL);"
                 "CREATE INDEX reports_by_key ON reports (tenant, id)");

    std::string order;
    rowq::Broker broker{support::url};
    broker
        .subscribe(
            reports,
            [&](const std::string&, const rowq::Delivery& delivery) {
                order += delivery.partition_key().value() + " ";
            })
        .fair({{"gold", 2}}) // two jobs per turn; other tenants get one
        .max_in_flight(1)    // no prefetching, so that the order below is exact
        .drain();

    rowq::Publisher<std::string> publisher{broker, reports};
    for (const char* tenant : {"bulk", "bulk", "bulk", "bulk", "gold", "gold", "gold", "tiny"})
        publisher.push("monthly", {.partition_key = tenant});
    broker.run();

    support::expect(order == "bulk gold gold tiny bulk gold bulk bulk ", "the tenants took turns");
}
