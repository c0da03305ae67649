// Leases: rowq renews a job's lease for as long as its handler runs.
#include "support/example_db.hpp"

#include <rowq/rowq.hpp>

#include <atomic>
#include <thread>

using namespace std::chrono_literals;

constexpr auto jobs = rowq::table("jobs")
                          .id("id", rowq::generated)
                          .attempt("attempt", rowq::generated)
                          .locked_until("locked_until") // selects the lease strategy
                          .payload("payload");

std::string lease_end() { return support::sql("SELECT locked_until FROM jobs"); }

int main() {
    support::sql("CREATE TABLE jobs (id INTEGER PRIMARY KEY, attempt INTEGER NOT NULL DEFAULT 1,"
                 " locked_until TEXT, payload TEXT NOT NULL)");

    std::atomic<int> runs = 0;
    std::atomic<bool> renewed = false;
    rowq::Broker broker{support::url};
    broker
        .subscribe(
            jobs,
            [&](const std::string&, const rowq::Delivery& delivery) {
                ++runs;
                const std::string first = lease_end();
                // The stop token is triggered by shutdown or by losing the lease.
                while (lease_end() == first && !delivery.stop_token().stop_requested())
                    std::this_thread::sleep_for(20ms);
                renewed = lease_end() > first;
                // If the lease were lost, this ack would fail and change nothing.
                return rowq::ack();
            })
        .lease(1s) // the minimum; the default is 30 s
        .drain();

    rowq::Publisher<std::string> publisher{broker, jobs};
    publisher.push("long work");
    broker.run();

    support::expect(renewed, "the lease was renewed while the handler ran");
    support::expect(runs == 1, "the job ran once");
    support::expect(support::sql("SELECT count(*) FROM jobs") == "0", "the job is done");
}
