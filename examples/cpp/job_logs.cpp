// Logs from a handler, and reads the log back after the job has left the table.
#include "support/example_db.hpp"

#include <rowq/admin.hpp>
#include <rowq/rowq.hpp>

int main() {
    rowq::Broker broker{support::url};
    const auto jobs = rowq::create_standard_table(broker);
    rowq::Publisher<std::string>(broker, jobs, "emails").push("ada@example.org");
    const auto send = [](const std::string& address, const rowq::Delivery& delivery) {
        delivery.log("sent to " + address);
    };
    broker.subscribe(jobs, "emails", send).drain();
    broker.run();

    rowq::Broker reader{support::url};
    const auto run = rowq::Admin(reader, jobs).history({.filter = {.search = "ada@"}}).runs.at(0);
    support::expect(run.outcome == rowq::RunOutcome::succeeded, "the email went out");
    support::expect(run.log == "sent to ada@example.org\n", "its log is kept");
}
