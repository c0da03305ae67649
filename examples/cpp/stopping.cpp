// Graceful shutdown: handlers are asked to stop, and unfinished jobs are released.
#include "support/example_db.hpp"

#include <rowq/admin.hpp>
#include <rowq/rowq.hpp>

#include <atomic>
#include <thread>

using namespace std::chrono_literals;

std::atomic<bool> has_started = false;

// Stands in for a report that has no last page.
bool export_next_page(const std::string& /*report*/) {
    has_started = true;
    std::this_thread::sleep_for(5ms);
    return true;
}

void serve_requests() {
    while (!has_started) std::this_thread::sleep_for(5ms);
}

// begin: stop
rowq::Outcome export_report(const std::string& report, const rowq::Delivery& delivery) {
    while (export_next_page(report)) {
        if (delivery.stop_token().stop_requested()) return rowq::retry(); // uses no attempt
    }
    return rowq::ack();
}
// end: stop

int main() {
    // begin: stop
    rowq::Broker broker{"sqlite:app.db", rowq::BrokerOptions{}.grace(10s)};
    const auto jobs = rowq::create_standard_table(broker);
    broker.subscribe(jobs, "exports", export_report);
    // end: stop
    rowq::Publisher<std::string>{broker, jobs, "exports"}.push("yearly");

    // begin: stop
    broker.start();   // run() does this too, and then waits for SIGINT or SIGTERM
    serve_requests(); // your program's own main loop
    broker.stop();    // returns when no job is in flight, or after the grace period
    // end: stop

    rowq::Broker next{"sqlite:app.db"};
    const auto due = rowq::Admin{next, jobs}.list({.filter = {.state = rowq::JobState::due}}).jobs;
    support::expect(due.size() == 1, "the interrupted job is due again");
    support::expect(due.front().attempt == 1, "it has used no attempt");
}
