// A registry of timed tasks: each row is one task, and its ack sets the time of its next run.
#include "support/example_db.hpp"

#include <rowq/rowq.hpp>

#include <semaphore>
#include <string>

// begin: registry
constexpr auto registry = rowq::table("timed_tasks")
                              .id("id")
                              .due_at(rowq::epoch_seconds("next_run"))
                              .attempt("attempt")
                              .locked_until("locked_until")
                              .failed_at("failed_at")
                              .payload("name");

constexpr auto next_period =
    "UPDATE timed_tasks SET next_run = (unixepoch() / period + 1) * period WHERE id = {id}";
// end: registry

int main() {
    support::sql("CREATE TABLE timed_tasks (id INTEGER PRIMARY KEY, name TEXT NOT NULL,"
                 " period INTEGER NOT NULL, next_run INTEGER NOT NULL DEFAULT 0,"
                 " attempt INTEGER NOT NULL DEFAULT 1, locked_until TEXT, failed_at TEXT);"
                 "CREATE INDEX timed_tasks_claim ON timed_tasks (next_run, id)"
                 " WHERE failed_at IS NULL;"
                 "INSERT INTO timed_tasks (name, period) VALUES ('fetch rates', 1)");

    std::counting_semaphore runs{0};
    const auto run_task = [&](const std::string& name) {
        std::cout << name << '\n';
        runs.release();
    };
    rowq::Broker broker{support::url};
    // begin: registry
    broker.subscribe(registry, run_task).sql({.ack = next_period}).max_attempts(3);
    // end: registry
    broker.start();
    for (int i = 0; i < 4; ++i) runs.acquire();
    broker.stop();

    support::expect(
        support::sql("SELECT attempt FROM timed_tasks WHERE failed_at IS NULL") == "1",
        "after four runs, the task still has all its attempts");
}
