// Commits a job and application data in one transaction on the application's own connection.
#include "support/example_db.hpp"

#include <rowq/native/sqlite.hpp>
#include <rowq/rowq.hpp>

#include <string>

constexpr auto jobs =
    rowq::table("jobs").id("id", rowq::generated).queue("queue").payload("payload");

int main() {
    support::sql(
        "CREATE TABLE jobs (id INTEGER PRIMARY KEY, queue TEXT NOT NULL, payload TEXT NOT NULL);"
        "CREATE INDEX jobs_claim ON jobs (queue, id);"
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
        welcome.push(db, name);
        sqlite3_exec(db, end, nullptr, nullptr, nullptr);
    };
    sign_up("ada", "COMMIT");
    sign_up("bob", "ROLLBACK"); // discards both the user and the job
    sqlite3_close(db);

    std::string greeted;
    broker.subscribe(jobs, "welcome", [&](const std::string& name) { greeted += name; }).drain();
    broker.run();
    support::expect(greeted == "ada", "only the committed job ran");
}
