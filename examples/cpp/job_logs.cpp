// Logs from a handler, and reads the log back after the job has left the table.
#include "support/example_db.hpp"

#include <rowq/admin.hpp>
#include <rowq/rowq.hpp>

int main() {
    rowq::Broker broker{support::url};
    const auto jobs = rowq::create_standard_table(broker);
    rowq::Publisher<std::string>(broker, jobs, "emails").push("ada@example.org");
    // begin: find
    const auto send = [](const std::string& address, const rowq::Delivery& delivery) {
        delivery.log("sent to " + address);
    };
    // end: find
    broker.subscribe(jobs, "emails", send).drain();
    broker.run();

    rowq::Broker reader{support::url};
    // begin: find
    // Later, in any process:
    const rowq::Admin admin{reader, jobs};
    const auto run = admin.history({.filter = {.search = "ada@example.org"}}).runs.at(0);
    // end: find
    support::expect(run.outcome == rowq::RunOutcome::succeeded, "the email went out");
    support::expect(run.log == "sent to ada@example.org\n", "its log is kept");
}
