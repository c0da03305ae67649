// A failing job is retried until it is dead, and runs again after a redrive.
#include "support/example_db.hpp"

#include <rowq/admin.hpp>
#include <rowq/rowq.hpp>
#include <rowq/testing.hpp>

#include <atomic>
#include <stdexcept>

using namespace std::chrono_literals;

std::atomic<bool> server_is_down = true;
std::atomic<int> tries = 0;

void deliver(const std::string& /*address*/) {
    ++tries;
    if (server_is_down) throw std::runtime_error("mail server unavailable");
}

// begin: handler
void send_email(const std::string& address) {
    if (address.find('@') == std::string::npos) // no retry can help
        throw rowq::JobFailure("invalid address", rowq::dead_letter());
    deliver(address); // throws while the mail server is down
}
// end: handler

int main() {
    rowq::TestDatabase database;
    rowq::TestBroker broker{database};
    const auto jobs = rowq::create_standard_table(broker);
    // begin: handler
    broker.subscribe(jobs, "emails", send_email).max_attempts(3).backoff(1min, 1h);
    // end: handler

    rowq::Publisher<std::string>{broker, jobs, "emails"}.push_many({"ada@example.org", "nobody"});
    broker.advance(4h);
    support::expect(tries == 3, "the valid address was tried three times");
    server_is_down = false;

    // begin: redrive
    const rowq::Admin admin{broker, jobs};
    const auto dead = admin.list({.filter = {.state = rowq::JobState::dead}});
    for (const auto& job : dead.jobs) std::cout << job.last_error.value_or("") << '\n';

    admin.redrive({.search = "unavailable"}); // only the jobs with this text in their error
    // end: redrive
    broker.wait_until_quiet();

    support::expect(dead.jobs.size() == 2, "both jobs were dead");
    support::expect(tries == 4, "the redriven job has run again");
    const auto left = admin.list({.filter = {.state = rowq::JobState::dead}}).jobs;
    support::expect(
        left.size() == 1 && left.front().attempt == 1, "the other has died in its first attempt");
    broker.stop();
}
