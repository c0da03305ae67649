// Tests handlers with a temporary database, an adjustable clock and recorded calls.
#include "support/example_db.hpp"

#include <rowq/rowq.hpp>
#include <rowq/testing.hpp>

using namespace std::chrono_literals;

struct Email {
    std::string to;
};
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(Email, to)

constexpr auto emails = rowq::table("emails")
                            .id("id", rowq::generated)
                            .queue("queue")
                            .due_at("retry_after", rowq::generated)
                            .payload("payload");

// The production code under test: new users get a reminder one day later.
void subscribe(rowq::Broker& broker) {
    broker.subscribe(emails, "welcome", [&broker](const Email& email) {
        rowq::Publisher<Email>{broker, emails, "reminder"}.push(email, {.delay = 24h});
    });
    broker.subscribe(emails, "reminder", [](const Email&) {});
}

int main() {
    rowq::TestDatabase database; // or on a server: TestDatabase database{"postgresql://..."}
    database.run("CREATE TABLE emails (id INTEGER PRIMARY KEY, queue TEXT NOT NULL,"
                 " retry_after TEXT, payload TEXT NOT NULL)");

    rowq::TestBroker broker{database};
    subscribe(broker);

    rowq::Publisher<Email>{broker, emails, "welcome"}.push({"ada@example.org"});
    broker.wait_until_quiet();
    support::expect(broker.calls("welcome").size() == 1, "the welcome job ran");
    support::expect(broker.calls("reminder").empty(), "the reminder is not due yet");

    broker.advance(24h);
    broker.wait_until_quiet();
    const auto reminders = broker.calls("reminder");
    support::expect(reminders.size() == 1, "the reminder ran a day later");
    support::expect(
        reminders[0].payload_as<Email>().to == "ada@example.org", "the recipient is correct");
    support::expect(reminders[0].outcome == rowq::ack(), "and acked");
}
