// Forwards the events of a FIFO group in batches, and stops each batch at its first failure.
#include "support/example_db.hpp"

#include <rowq/rowq.hpp>

#include <span>
#include <utility>
#include <vector>

constexpr auto events = rowq::table("events")
                            .id("id", rowq::generated)
                            .queue("customer")
                            .order(rowq::Ordering::queue)
                            .payload("event");

int main() {
    support::sql("CREATE TABLE events (id INTEGER PRIMARY KEY AUTOINCREMENT,"
                 " customer TEXT NOT NULL, event TEXT NOT NULL);"
                 "CREATE INDEX events_claim ON events (customer, id)");

    std::string sent;
    bool is_down = true;
    const auto send = [&](const std::string& event) {
        if (event == "ship" && std::exchange(is_down, false)) return false;
        sent += event + " ";
        return true;
    };
    rowq::Broker broker{support::url};
    // begin: handler
    const auto forward = [&](std::span<const std::string> batch) {
        std::vector<rowq::Outcome> outcomes;
        for (const auto& event : batch) {
            if (!send(event)) break; // this job and the rest run again
            outcomes.push_back(rowq::ack());
        }
        return outcomes;
    };
    broker.subscribe(events, "ada", forward).batch(100).drain();
    // end: handler

    rowq::Publisher<std::string> publisher{broker, events, "ada"};
    publisher.push_many({"order", "pay", "ship", "return"});
    broker.run();

    support::expect(sent == "order pay ship return ", "each event was sent once, in order");
}
