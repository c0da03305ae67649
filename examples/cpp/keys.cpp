// Advisory locks: jobs with equal keys run one at a time, and different keys run concurrently.
#include "support/example_db.hpp"

#include <rowq/rowq.hpp>

#include <map>
#include <mutex>
#include <thread>

using namespace std::chrono_literals;

struct Payment {
    std::int64_t id = 0;
    std::string account;
};

constexpr auto payments = rowq::table<Payment>("payments")
                              .id("id", &Payment::id, rowq::generated)
                              .column("account", &Payment::account)
                              .lock_key("account-{account}"); // selects advisory locks

int main() {
    support::sql("CREATE TABLE payments (id INTEGER PRIMARY KEY, account TEXT NOT NULL)");

    std::mutex mutex;
    std::map<std::string, int> in_flight;
    bool collided = false;
    int done = 0;

    rowq::Broker broker{support::url};
    broker
        .subscribe(
            payments,
            [&](const Payment& payment) {
                {
                    const std::lock_guard lock(mutex);
                    collided = ++in_flight[payment.account] > 1 || collided;
                }
                std::this_thread::sleep_for(5ms); // the work
                const std::lock_guard lock(mutex);
                --in_flight[payment.account];
                ++done;
            })
        .workers(4)
        .poll_interval(20ms)
        .drain();

    rowq::Publisher<Payment> publisher{broker, payments};
    std::vector<Payment> batch;
    for (int i = 0; i < 24; ++i) batch.push_back({.account = i % 3 == 0 ? "ada" : "grace"});
    publisher.push_many(batch);
    broker.run();

    support::expect(done == 24, "every payment was made");
    support::expect(!collided, "no account had two payments in flight");
}
