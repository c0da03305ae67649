// Takes jobs from an event loop, without a handler.
#include "support/example_db.hpp"

#include <rowq/receiver.hpp>
#include <rowq/rowq.hpp>

#include <poll.h>

using namespace std::chrono_literals;

constexpr auto jobs =
    rowq::table("jobs").id("id", rowq::generated).locked_until("locked_until").payload("payload");

int main() {
    support::sql("CREATE TABLE jobs (id INTEGER PRIMARY KEY, locked_until TEXT,"
                 " payload TEXT NOT NULL)");
    rowq::Broker broker{support::url};
    rowq::Publisher<std::string>{broker, jobs}.push_many({"a", "b", "c"});

    // begin: loop
    rowq::Receiver<std::string> receiver{broker, jobs};
    receiver.options().max_in_flight(100).drain();
    broker.start();

    std::string seen;
    while (!receiver.closed()) {
        pollfd jobs_ready{receiver.descriptor(), POLLIN, 0}; // beside the program's other sockets
        poll(&jobs_ready, 1, -1);
        for (auto& [job, delivery] : receiver.receive(10, 0ms)) {
            seen += job;
            delivery.settle_async(rowq::ack());
        }
    }
    // end: loop
    support::expect(seen == "abc", "every job was received");
}
