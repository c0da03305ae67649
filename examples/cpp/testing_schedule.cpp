// Tests a week of a nightly schedule.
#include "support/example_db.hpp"

#include <rowq/rowq.hpp>
#include <rowq/schedule.hpp>
#include <rowq/testing.hpp>

using namespace std::chrono_literals;
using support::expect;

int main() {
    const rowq::TestDatabase database;
    rowq::TestBroker broker{database};
    const auto jobs = rowq::create_standard_table(broker);
    // begin: test
    const auto midnight = std::chrono::ceil<std::chrono::days>(broker.now() + 1h);
    broker.jump(midnight - broker.now()); // the test starts at the same time of day in every run

    broker.schedule(jobs, {.name = "report", .cron = "0 3 * * *", .queue = "reports"});
    broker.subscribe(jobs, "reports", [](const std::string&) { /* writes the report */ });
    broker.advance(7 * 24h);
    expect(broker.calls("reports").size() == 7, "the report was written every night");
    // end: test
}
