// A login code that comes too late is not sent. A test broker's clock stands in for the outage.
#include "support/example_db.hpp"

#include <rowq/admin.hpp>
#include <rowq/rowq.hpp>
#include <rowq/testing.hpp>

using namespace std::chrono_literals;

int main() {
    std::string sent; // outlives the broker's threads
    const auto send = [&](const std::string& text) { sent += text; };
    const rowq::TestDatabase database;
    rowq::TestBroker broker{database};
    const auto jobs = rowq::create_standard_table(broker);

    // begin: expire
    rowq::Publisher<std::string> messages{broker, jobs, "messages"};
    const auto code = messages.push("your login code is 1234", {.expires = 10min}).id;
    messages.push("your invoice is ready", {.expires = 24h});

    broker.jump(2h); // the workers are down for too long
    broker.subscribe(jobs, "messages", send);
    broker.wait_until_quiet(); // sends only the second message
    // end: expire

    const auto late = rowq::Admin{broker, jobs}.show(code);
    support::expect(late && late->job.state == rowq::JobState::expired, "the code has expired");
    support::expect(sent == "your invoice is ready", "only the invoice was sent");
}
