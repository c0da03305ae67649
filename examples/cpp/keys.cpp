// Advisory locks: jobs with equal lock keys run one at a time.
#include "support/example_db.hpp"

#include <rowq/rowq.hpp>

#include <map>
#include <mutex>
#include <thread>

using namespace std::chrono_literals;

int main() {
    std::mutex mutex;
    std::map<std::string, int> in_flight;
    bool collided = false;
    int done = 0;
    const auto pay = [&](const std::string&, const rowq::Delivery& delivery) {
        const auto account = delivery.partition_key().value();
        {
            const std::lock_guard lock(mutex);
            collided = ++in_flight[account] > 1 || collided;
        }
        std::this_thread::sleep_for(20ms); // the work
        const std::lock_guard lock(mutex);
        --in_flight[account];
        ++done;
    };

    rowq::Broker broker{support::url};
    // begin: key
    const auto jobs = rowq::create_standard_table(
        broker, {.claim = rowq::ClaimStrategy::advisory, .lock_key = "account-{partition_key}"});

    rowq::Publisher<std::string> payments{broker, jobs, "payments"};
    for (const char* account : {"ada", "ada", "grace", "grace"})
        payments.push("10 EUR", {.partition_key = account});

    broker.subscribe(jobs, "payments", pay).workers(4).drain();
    broker.run();
    // end: key

    support::expect(done == 4, "every payment was made");
    support::expect(!collided, "no account had two payments in flight");
}
