// Commits a job and application data in one SOCI transaction.
#include <rowq/bridges/soci.hpp>
#include <rowq/rowq.hpp>

#include <iostream>
#include <string>

constexpr auto jobs =
    rowq::table("jobs").id("id", rowq::generated).queue("queue").payload("payload");

int main() {
    soci::session db("sqlite3", "db=example.db timeout=10");
    db << "CREATE TABLE jobs (id INTEGER PRIMARY KEY, queue TEXT NOT NULL, payload TEXT NOT NULL)";
    db << "CREATE INDEX jobs_claim ON jobs (queue, id)";
    db << "CREATE TABLE users (name TEXT PRIMARY KEY)";
    rowq::Broker broker{"sqlite:example.db"};
    rowq::Publisher<std::string> welcome{broker, jobs, "welcome"};
    const std::string ada = "ada";
    {
        soci::transaction sign_up(db);
        db << "INSERT INTO users VALUES (:name)", soci::use(ada);
        welcome.push(db, ada);
        sign_up.commit();
    }
    {
        soci::transaction rolled_back(db);
        welcome.push(db, "bob");
    }
    std::string greeted;
    broker.subscribe(jobs, "welcome", [&](const std::string& name) { greeted += name; }).drain();
    broker.run();
    std::cout << "welcomed: " << greeted << std::endl;
    return greeted == "ada" ? 0 : 1;
}
