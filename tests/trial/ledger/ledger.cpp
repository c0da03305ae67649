// The shop's C++ worker: ledger URL RELEASE. It writes only through the job's transaction, and no
// table has a constraint that would hide a repeated write. Release 2 adds the kind "fee".
#include <rowq/json.hpp>
#include <rowq/rowq.hpp>

#include <unistd.h>

#include <iostream>
#include <stdexcept>
#include <string>
#include <thread>

using namespace std::chrono_literals;

namespace {

struct Entry {
    long long order = 0;
    long long cents = 0;
};
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(Entry, order, cents)

// The work follows the write, so that a kill finds something to roll back. The comment in the
// statement tells the trial which process to kill.
void book(const Entry& entry, const rowq::Delivery& delivery, rowq::Tx& tx) {
    tx.run(
        "INSERT INTO shop_entry (order_id, account, cents, time)"
        " VALUES ($1, $2, $3, extract(epoch FROM now())) /* cpp process " +
            std::to_string(getpid()) + " */",
        entry.order, std::string(delivery.kind()), entry.cents);
    std::this_thread::sleep_for(200ms);
    if (entry.order % 50 == 0 && delivery.attempt() == 1)
        throw std::runtime_error("a planned failure after the write");
}

void tick(const nlohmann::json&, const rowq::Delivery& delivery, rowq::Tx& tx) {
    const auto run = rowq::ScheduledRun::from_headers(delivery.headers()).value();
    const auto time = std::chrono::floor<std::chrono::seconds>(run.time);
    tx.run(
        "INSERT INTO shop_tick (schedule, time, job) VALUES ($1, $2, '')", run.schedule,
        time.time_since_epoch().count());
}

} // namespace

int main(int argc, char** argv) try {
    if (argc != 3) throw std::invalid_argument("usage: ledger URL RELEASE");
    const int release = std::stoi(argv[2]);

    rowq::Broker broker{argv[1]};
    const auto jobs = rowq::standard_table();
    rowq::Publisher<Entry> entries{broker, jobs, "ledger"};

    rowq::Kinds kinds;
    kinds.add("deposit", book);
    kinds.add("tick", tick);
    kinds.add(
        "commission", [entries](const Entry& entry, const rowq::Delivery& delivery, rowq::Tx& tx) {
            entries.push(tx, entry, {.kind = "tax"});
            book(entry, delivery, tx);
        });
    kinds.add("tax", book);
    kinds.add("postage", book);
    if (release >= 2) kinds.add("fee", book);
    // With so few attempts, the job of a killed process comes back as a suspect.
    broker.subscribe(jobs, "ledger", kinds).max_attempts(3);

    broker.run();
} catch (const std::exception& error) {
    std::cerr << "error: " << error.what() << '\n';
    return 1;
}
