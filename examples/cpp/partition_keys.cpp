// Partition keys: one shared queue in which each customer's events run in order.
#include "support/example_db.hpp"

#include <rowq/rowq.hpp>

#include <map>

constexpr auto events = rowq::table("events")
                            .id("id", rowq::generated)
                            .partition_key("customer")
                            .locked_until("locked_until")
                            .payload("event");

int main() {
    support::sql("CREATE TABLE events (id INTEGER PRIMARY KEY, customer TEXT NOT NULL,"
                 " locked_until TEXT, event TEXT NOT NULL);"
                 "CREATE INDEX events_by_key ON events (customer, id);"
                 "CREATE INDEX events_key_in_flight ON events (customer, locked_until)"
                 " WHERE locked_until IS NOT NULL");

    // A customer's jobs never run concurrently, so these strings need no mutex.
    std::map<std::string, std::string> seen{{"ada", ""}, {"grace", ""}, {"alan", ""}};
    rowq::Broker broker{support::url};
    broker
        .subscribe(
            events,
            [&](const std::string& event, const rowq::Delivery& delivery) {
                seen.at(delivery.partition_key().value()) += event + " ";
            })
        .workers(4)
        .order(rowq::Ordering::key_relaxed)
        .drain();

    rowq::Publisher<std::string> publisher{broker, events};
    for (const char* event : {"order", "pay", "ship"}) {
        for (const auto& [customer, text] : seen)
            publisher.push(event, {.partition_key = customer});
    }
    broker.run();

    for (const auto& [customer, text] : seen)
        support::expect(text == "order pay ship ", "the events of " + customer + " ran in order");
}
