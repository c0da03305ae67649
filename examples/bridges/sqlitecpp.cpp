// Commits a job and application data in one SQLiteCpp transaction.
#include <rowq/bridges/sqlitecpp.hpp>
#include <rowq/rowq.hpp>

#include <SQLiteCpp/SQLiteCpp.h>

#include <iostream>
#include <string>

constexpr auto jobs =
    rowq::table("jobs").id("id", rowq::generated).queue("queue").payload("payload");

int main() {
    SQLite::Database db("example.db", SQLite::OPEN_READWRITE | SQLite::OPEN_CREATE, 10'000);
    db.exec(
        "CREATE TABLE jobs (id INTEGER PRIMARY KEY, queue TEXT NOT NULL, payload TEXT NOT NULL);"
        "CREATE INDEX jobs_claim ON jobs (queue, id);"
        "CREATE TABLE users (name TEXT PRIMARY KEY)");
    rowq::Broker broker{"sqlite:example.db"};
    rowq::Publisher<std::string> welcome{broker, jobs, "welcome"};
    {
        SQLite::Transaction sign_up(db, SQLite::TransactionBehavior::IMMEDIATE);
        db.exec("INSERT INTO users VALUES ('ada')");
        welcome.push(db, "ada");
        sign_up.commit();
    }
    {
        SQLite::Transaction rolled_back(db, SQLite::TransactionBehavior::IMMEDIATE);
        welcome.push(db, "bob");
    }
    std::string greeted;
    broker.subscribe(jobs, "welcome", [&](const std::string& name) { greeted += name; }).drain();
    broker.run();
    std::cout << "welcomed: " << greeted << std::endl;
    return greeted == "ada" ? 0 : 1;
}
