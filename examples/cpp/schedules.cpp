// Enqueues a job every second and another every night, and stops after two jobs.
#include "support/example_db.hpp"

#include <rowq/rowq.hpp>

#include <iostream>

using namespace std::chrono_literals;

constexpr auto jobs =
    rowq::table("jobs").id("id", rowq::generated).headers("headers").payload("payload");

int main() {
    support::sql("CREATE TABLE jobs (id INTEGER PRIMARY KEY, headers TEXT, payload TEXT)");
    rowq::Broker broker{support::url};
    rowq::migrate(broker); // schedules are stored in a control table

    broker.schedule(
        jobs,
        {.name = "report", .cron = "30 2 * * *", .time_zone = "Europe/Berlin", .payload = "pdf"});
    broker.schedule(
        jobs, {.name = "poll", .every = 1s, .payload = "inbox", .overlap = rowq::Overlap::skip});

    int handled = 0;
    broker.subscribe(jobs, [&](const std::string& payload, const rowq::Delivery& delivery) {
        if (const auto run = rowq::ScheduledRun::from_headers(delivery.headers())) {
            std::cout << run->schedule << " at " << run->time_text() << ": " << payload << '\n';
            if (++handled == 2) broker.request_stop();
        }
    });
    broker.run();
    support::expect(handled >= 2, "two runs were handled");
}
