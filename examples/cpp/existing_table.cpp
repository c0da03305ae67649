// Serves a table with a status column that was not designed for rowq.
#include "support/example_db.hpp"

#include <rowq/rowq.hpp>

// begin: worker
constexpr auto tasks =
    rowq::table("task_queue")
        .id("id", rowq::generated)
        .status(
            "status",
            {.pending = "pending", .running = "processing", .done = "done", .dead = "failed"})
        .locked_at(rowq::epoch_seconds("started_at"))
        .attempt("tries", rowq::from_zero)
        .last_error("error")
        .payload("payload");
// end: worker

int main() {
    support::sql("CREATE TABLE task_queue (id INTEGER PRIMARY KEY, status TEXT, payload TEXT,"
                 " started_at INTEGER, tries INTEGER DEFAULT 0, error TEXT);"
                 "CREATE INDEX task_queue_claim ON task_queue (status, id)");

    rowq::Broker broker{support::url};
    const auto handler = [](const std::string& payload) {
        if (payload == "bad") throw std::runtime_error("cannot do that");
    };
    rowq::Publisher<std::string>{broker, tasks}.push_many({"good", "bad"});
    // begin: worker
    broker.subscribe(tasks, handler).max_attempts(2).drain();
    broker.run();
    // end: worker

    support::expect(
        support::sql("SELECT payload FROM task_queue WHERE status = 'done'") == "good",
        "the finished job is kept");
    support::expect(
        support::sql("SELECT error FROM task_queue WHERE status = 'failed'") == "cannot do that",
        "the dead job has its error");
}
