// Commits a job and application data in one transaction on the application's own connection.
#include "support/example_db.hpp"

#include <rowq/native/sqlite.hpp>
#include <rowq/rowq.hpp>

#include <string>

constexpr auto jobs = rowq::table("jobs")
                          .id("id", rowq::uuid)
                          .order_by("position")
                          .queue("queue")
                          .header_column("type")
                          .payload("payload");

int main() {
    support::sql(
        "CREATE TABLE jobs (position INTEGER PRIMARY KEY, id TEXT NOT NULL UNIQUE,"
        " queue TEXT NOT NULL, type TEXT NOT NULL, tenant INTEGER NOT NULL, payload TEXT NOT NULL);"
        "CREATE INDEX jobs_claim ON jobs (queue, position, id);"
        "CREATE TABLE users (name TEXT PRIMARY KEY)");
    rowq::Broker broker{support::url};
    rowq::Publisher<std::string> welcome{broker, jobs, "welcome"};

    sqlite3* db = nullptr; // the application's own connection
    support::expect(sqlite3_open("example.db", &db) == SQLITE_OK, "the database is open");
    sqlite3_busy_timeout(db, 10'000);
    const auto sign_up = [&](const std::string& name, const char* end) {
        const std::string insert = "INSERT INTO users VALUES ('" + name + "')";
        sqlite3_exec(db, "BEGIN IMMEDIATE", nullptr, nullptr, nullptr);
        sqlite3_exec(db, insert.c_str(), nullptr, nullptr, nullptr);
        welcome.push(db, name, {.headers = R"({"type":"SignedUp"})", .columns = {{"tenant", 7}}});
        sqlite3_exec(db, end, nullptr, nullptr, nullptr);
    };
    sign_up("ada", "COMMIT");
    sign_up("bob", "ROLLBACK"); // discards both the user and the job
    sqlite3_close(db);

    std::string greeted;
    const auto greet = [&](const std::string& name, const rowq::Delivery& delivery) {
        greeted += name + delivery.headers();
    };
    broker.subscribe(jobs, "welcome", greet).drain();
    broker.run();
    support::expect(greeted == R"(ada{"type":"SignedUp"})", "only the committed job ran");
}
