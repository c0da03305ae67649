// Enqueues a job every second and another every night, and stops after the first job.
#include "support/example_db.hpp"

#include <rowq/rowq.hpp>

#include <iostream>

using namespace std::chrono_literals;

int main() {
    rowq::Broker broker{support::url};
    const auto jobs = rowq::create_standard_table(broker);

    // begin: declare
    broker.schedule(
        jobs, {.name = "nightly",
               .cron = "30 2 * * *",
               .time_zone = "Europe/Berlin",
               .queue = "default",
               .payload = "report"});
    broker.schedule(
        jobs, {.name = "sync",
               .every = 1s,
               .queue = "default",
               .payload = "inbox",
               .overlap = rowq::Overlap::skip});
    // end: declare

    bool has_synced = false;
    const auto perform = [&](const std::string& task, const std::string& time) {
        std::cout << task << " for " << time << '\n';
        if (task != "inbox") return;
        has_synced = time.ends_with(".000Z");
        broker.request_stop();
    };
    // begin: declare
    broker.subscribe(jobs, "default", [&](const std::string& task, const rowq::Delivery& delivery) {
        if (const auto run = rowq::ScheduledRun::from_headers(delivery.headers()))
            perform(task, run->time_text());
    });
    broker.run(); // enqueues the jobs, and runs them
    // end: declare
    support::expect(has_synced, "a job was enqueued for a whole second");
}
