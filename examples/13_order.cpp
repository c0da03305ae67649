// A group in strict order: one row at a time, whatever the number of workers and hosts.
#include "support/example_db.hpp"

#include <rowq/rowq.hpp>

constexpr auto events = rowq::table("events")
                            .id("id", rowq::generated)
                            .queue("customer")
                            .fifo()
                            .locked_until("locked_until")
                            .payload("event");

int main() {
    support::sql("CREATE TABLE events (id INTEGER PRIMARY KEY, customer TEXT NOT NULL,"
                 " locked_until TEXT, event TEXT NOT NULL);"
                 "CREATE INDEX events_claim ON events (customer, id);"
                 "CREATE INDEX events_in_work ON events (customer, locked_until)"
                 " WHERE locked_until IS NOT NULL");

    std::string ada; // no two handlers of a group run at once, so it needs no lock
    rowq::Broker broker{support::url};
    broker.subscribe(events, "ada", [&](const std::string& event) { ada += event + " "; })
        .workers(4)
        .drain();

    rowq::Publisher<std::string> publisher{broker, events, "ada"};
    publisher.push_many({"order", "pay", "ship", "return"});
    broker.run();

    support::expect(ada == "order pay ship return ", "her events ran in their order");
}
