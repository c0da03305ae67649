// A registry of timed tasks: each row is one task, and its ack sets the time of its next run.
#include "support/example_db.hpp"

#include <rowq/rowq.hpp>

#include <latch>
#include <string>

// begin: registry
constexpr auto registry = rowq::table("timed_tasks")
                              .id("id")
                              .due_at("next_run")
                              .attempt("attempt")
                              .locked_until("locked_until")
                              .failed_at("failed_at")
                              .payload("name");
// end: registry

int main() {
    support::sql("CREATE TABLE timed_tasks (id INTEGER PRIMARY KEY, name TEXT NOT NULL,"
                 " period TEXT NOT NULL, next_run TEXT NOT NULL,"
                 " attempt INTEGER NOT NULL DEFAULT 1, locked_until TEXT, failed_at TEXT);"
                 "CREATE INDEX timed_tasks_claim ON timed_tasks (next_run, id)"
                 " WHERE failed_at IS NULL;"
                 // Five of its runs are due.
                 "INSERT INTO timed_tasks (name, period, next_run)"
                 " VALUES ('fetch rates', '+1 hour', datetime('now', '-270 minutes'))");

    std::latch due_runs{5};
    const auto run_task = [&](const std::string& name) {
        std::cout << name << '\n';
        due_runs.count_down();
    };
    rowq::Broker broker{support::url};
    // begin: registry
    const auto* next =
        "UPDATE timed_tasks SET next_run = datetime(next_run, period) WHERE id = {id}";
    broker.subscribe(registry, run_task).sql({.ack = next}).max_attempts(3);
    // end: registry
    broker.start();
    due_runs.wait();
    broker.stop();

    support::expect(
        support::sql("SELECT attempt FROM timed_tasks"
                     " WHERE failed_at IS NULL AND next_run > datetime('now')") == "1",
        "after five runs, the task waits for its next one with all its attempts");
}
