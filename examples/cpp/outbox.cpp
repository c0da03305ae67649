// Pushes jobs, and commits one with application data on the application's own connection.
#include "support/example_db.hpp"

#include <rowq/native/sqlite.hpp>
#include <rowq/rowq.hpp>

#include <string>

using namespace std::chrono_literals;

bool execute(sqlite3* db, const char* sql) {
    return sqlite3_exec(db, sql, nullptr, nullptr, nullptr) == SQLITE_OK;
}

int main() {
    // begin: push
    rowq::Broker broker{"sqlite:example.db"};
    const auto jobs = rowq::create_standard_table(broker);
    rowq::Publisher<std::string> emails{broker, jobs, "emails"};

    emails.push("welcome ada");
    emails.push("tips ada", {.delay = 24h, .priority = 3});
    emails.push_many({"news bob", "news cy"}); // both or neither
    // end: push
    support::expect(support::sql("SELECT count(*) FROM rowq_jobs") == "4", "there are four jobs");
    const auto delayed = support::sql("SELECT payload FROM rowq_jobs WHERE priority = 3"
                                      " AND retry_after > datetime('now', '+23 hours')");
    support::expect(delayed == "tips ada", "the tips are due tomorrow");

    support::sql("CREATE TABLE users (name TEXT PRIMARY KEY)");
    sqlite3* db = nullptr;
    support::expect(sqlite3_open("example.db", &db) == SQLITE_OK, "the database is open");
    sqlite3_busy_timeout(db, 10'000);
    // begin: transaction
    const auto sign_up = [&] {
        execute(db, "BEGIN IMMEDIATE");
        emails.push(db, "welcome dee");
        const bool is_new = execute(db, "INSERT INTO users VALUES ('dee')");
        execute(db, is_new ? "COMMIT" : "ROLLBACK");
    };
    sign_up();
    sign_up(); // the name is taken, and the rollback also discards the job
    // end: transaction
    sqlite3_close(db);
    support::expect(
        support::sql("SELECT count(*) FROM rowq_jobs WHERE payload = 'welcome dee'") == "1",
        "only the committed job exists");
}
