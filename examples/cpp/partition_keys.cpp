// Order by key: each customer's events run in order, also when one of them has to be retried.
#include "support/example_db.hpp"

#include <rowq/rowq.hpp>

#include <map>

using namespace std::chrono_literals;

// A customer's jobs never run concurrently, so these strings need no mutex.
std::map<std::string, std::string> seen{{"ada", ""}, {"grace", ""}};

void apply_event(const std::string& event, const rowq::Delivery& delivery) {
    const std::string customer{delivery.partition_key().value()};
    seen.at(customer) += event + " ";
    if (customer == "ada" && event == "pay" && delivery.attempt() == 1)
        throw std::runtime_error("the bank is down");
}

int main() {
    rowq::Broker broker{support::url};
    // begin: order
    const auto events =
        rowq::create_standard_table(broker, {.name = "events", .order = rowq::Ordering::key});

    rowq::Publisher<std::string> publisher{broker, events, "default"};
    for (const char* event : {"order", "pay", "ship"}) {
        publisher.push(event, {.partition_key = "ada"});
        publisher.push(event, {.partition_key = "grace"});
    }

    auto subscription = broker.subscribe(events, "default", apply_event).workers(4);
    // end: order
    subscription.backoff(50ms, 50ms).poll_interval(20ms).drain();
    broker.run();

    support::expect(seen["ada"] == "order pay pay ship ", "ship waited for the retry of pay");
    support::expect(seen["grace"] == "order pay ship ", "the other customer's events are in order");
}
