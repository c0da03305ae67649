// Deletes done jobs after a week and dead jobs after a month.
#include "support/example_db.hpp"

#include <rowq/rowq.hpp>

#include <thread>

constexpr auto jobs = rowq::table("jobs")
                          .id("id", rowq::generated)
                          .processed_at("processed_at")
                          .failed_at("failed_at")
                          .payload("payload");

int main() {
    using namespace std::chrono;
    support::sql("CREATE TABLE jobs (id INTEGER PRIMARY KEY, payload TEXT NOT NULL,"
                 " processed_at TEXT, failed_at TEXT);"
                 "CREATE INDEX jobs_claim ON jobs (id)"
                 " WHERE processed_at IS NULL AND failed_at IS NULL;"
                 "INSERT INTO jobs VALUES (1, 'done', datetime('now', '-10 days'), NULL),"
                 " (2, 'dead', NULL, datetime('now', '-10 days'))");

    rowq::Broker broker{support::url};
    // begin: keep
    broker.subscribe(jobs, [](const std::string&) {}).keep_done(days(7)).keep_dead(days(30));
    // end: keep
    broker.start();

    while (support::sql("SELECT count(*) FROM jobs") == "2") std::this_thread::sleep_for(50ms);
    support::expect(support::sql("SELECT payload FROM jobs") == "dead", "the done job is gone");
}
