// Runs a baseline loop on a database of its own: `baseline work SERVER claim=lease workers=8 jobs=100000`.
// It ends when its input does.
#include "baselines/baselines.hpp"
#include "programs/program.hpp"
#include "support/job_table.hpp"

#include <iostream>
#include <vector>

namespace rowq::bench { namespace {

using test::Server;

// One thread is fastest wherever a claim takes many jobs. A lock is held only by a job that runs,
// so there a claim on SQLite takes one job for each worker.
void run_loop(const test::TestDatabase& database, ClaimStrategy strategy, int workers) {
    const auto& url = database.url();
    const bool postgres = database.postgres();
    if (database.server() == Server::sqlite)
        return sqlite_batches(url, strategy == ClaimStrategy::lease ? lease_batch : workers);
    if (strategy == ClaimStrategy::lease) return postgres ? postgres_lease(url) : mysql_lease(url);
    auto* const loop = strategy == ClaimStrategy::row_lock
                           ? (postgres ? postgres_row_lock : mysql_row_lock)
                           : (postgres ? postgres_advisory : mysql_advisory);
    std::vector<std::jthread> threads;
    for (int worker = 0; worker < workers; ++worker) threads.emplace_back(loop, url);
}

Server server_named(const std::string& name) {
    for (const Server server : test::all_servers()) {
        if (test::to_string(server) == name) return server;
    }
    throw std::runtime_error("this build has no driver for " + name);
}

void work(const Settings& settings) {
    const auto database = test::make_database(server_named(settings.url));
    test::create_table(*database);
    test::insert_range(database->session(), 1, settings.number("jobs"));
    database->session().run(database->of("VACUUM ANALYZE jobs", "ANALYZE", "ANALYZE TABLE jobs"));
    const std::jthread watcher([] {
        std::cin.get();
        has_to_stop = true;
    });
    run_loop(*database, test::strategy_named(settings.text("claim")), settings.number("workers"));
}

}} // namespace rowq::bench

int main(int argc, char** argv) { return rowq::bench::run(argc, argv, rowq::bench::work); }
