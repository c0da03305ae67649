// Commits a job and application data in one libpqxx transaction. Takes a PostgreSQL URL.
#include <rowq/bridges/pqxx.hpp>
#include <rowq/rowq.hpp>

#include <pqxx/pqxx>

#include <iostream>
#include <string>

constexpr auto jobs =
    rowq::table("pqxx_jobs").id("id", rowq::generated).queue("queue").payload("payload");

int main(int, char** arguments) {
    const std::string url = arguments[1];
    pqxx::connection connection(url);
    pqxx::work(connection).exec("SET client_min_messages = warning");
    {
        pqxx::work setup(connection);
        setup.exec("DROP TABLE IF EXISTS pqxx_jobs, pqxx_users;"
                   "CREATE TABLE pqxx_jobs (id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,"
                   " queue text NOT NULL, payload text NOT NULL);"
                   "CREATE INDEX ON pqxx_jobs (queue, id);"
                   "CREATE TABLE pqxx_users (name text PRIMARY KEY)");
        setup.commit();
    }
    rowq::Broker broker{url};
    rowq::Publisher<std::string> welcome{broker, jobs, "welcome"};
    {
        pqxx::work sign_up(connection);
        sign_up.exec("INSERT INTO pqxx_users VALUES ('ada')");
        welcome.push(sign_up, "ada");
        sign_up.commit(); // wakes the workers, too
    }
    {
        pqxx::work rolled_back(connection);
        welcome.push(rolled_back, "bob");
    }
    std::string greeted;
    broker.subscribe(jobs, "welcome", [&](const std::string& name) { greeted += name; }).drain();
    broker.run();
    pqxx::work end(connection);
    end.exec("DROP TABLE pqxx_jobs, pqxx_users");
    end.commit();
    std::cout << "welcomed: " << greeted << std::endl;
    return greeted == "ada" ? 0 : 1;
}
