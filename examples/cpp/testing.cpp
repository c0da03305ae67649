// Tests handlers with a temporary database, an adjustable clock and recorded calls.
#include "support/example_db.hpp"

#include <rowq/rowq.hpp>
#include <rowq/testing.hpp>

using namespace std::chrono_literals;
using support::expect;

// begin: test
// The code under test: new users get a reminder one day later.
void subscribe(rowq::Broker& broker, const rowq::Table<void>& jobs) {
    broker.subscribe(jobs, "welcome", [&broker, jobs](const std::string& user) {
        rowq::Publisher<std::string>{broker, jobs, "reminder"}.push(user, {.delay = 24h});
    });
    broker.subscribe(jobs, "reminder", [](const std::string&) { /* sends the email */ });
}

void test_a_new_user_is_reminded() {
    rowq::TestDatabase database; // or on a server: TestDatabase database{"postgresql://..."}
    rowq::TestBroker broker{database};
    const auto jobs = rowq::create_standard_table(broker);
    subscribe(broker, jobs);

    rowq::Publisher<std::string>{broker, jobs, "welcome"}.push("ada");
    broker.wait_until_quiet();
    expect(broker.calls("welcome").size() == 1, "the welcome job ran");
    expect(broker.calls("reminder").empty(), "the reminder is not due yet");

    broker.advance(24h);
    const auto reminders = broker.calls("reminder");
    expect(reminders.size() == 1, "the reminder ran a day later");
    expect(reminders[0].payload_as<std::string>() == "ada", "the recipient is correct");
    expect(reminders[0].outcome == rowq::ack(), "the job was acked");
}
// end: test

int main() { test_a_new_user_is_reminded(); }
