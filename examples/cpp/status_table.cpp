// A status table, in which other programs see who is running a job, and since when.
#include "support/example_db.hpp"

#include <rowq/rowq.hpp>

#include <string>

// begin: description
constexpr auto imports =
    rowq::table("imports")
        .id("id")
        .status("status", {.pending = "pending", .running = "processing", .done = "done"})
        .locked_at("started_at")
        .locked_by("worker_id")
        .payload("file");
// end: description

int main() {
    support::sql("CREATE TABLE imports (id INTEGER PRIMARY KEY, file TEXT NOT NULL,"
                 " status TEXT NOT NULL DEFAULT 'pending', worker_id TEXT, started_at TEXT);"
                 "CREATE INDEX imports_claim ON imports (status, id);"
                 "INSERT INTO imports (file) VALUES ('customers.csv')");

    std::string seen;
    const auto run_import = [&](const std::string& /*file*/) {
        // This is what any other connection sees meanwhile.
        seen = support::sql(
            "SELECT status || ' by ' || worker_id || ' since ' || started_at FROM imports");
        std::cout << seen << '\n';
    };
    rowq::Broker broker{support::url};
    broker.subscribe(imports, run_import).drain();
    broker.run();

    support::expect(seen.starts_with("processing by "), "the running job showed its worker");
    support::expect(support::sql("SELECT status FROM imports") == "done", "the job is done");
}
