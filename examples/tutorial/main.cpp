#include "jobs.hpp"

#include <rowq/native/sqlite.hpp>

#include <iostream>
#include <memory>
#include <stdexcept>

void sign_up(const std::string& user, const rowq::Publisher<>& publisher) {
    sqlite3* db = nullptr;
    sqlite3_open("app.db", &db);
    const std::unique_ptr<sqlite3, decltype(&sqlite3_close)> closes{
        db, sqlite3_close}; // and rolls back
    sqlite3_busy_timeout(db, 10'000);
    const auto run = [&](const char* format) {
        const std::unique_ptr<char, decltype(&sqlite3_free)> sql{
            sqlite3_mprintf(format, user.c_str()), sqlite3_free};
        if (sqlite3_exec(db, sql.get(), nullptr, nullptr, nullptr) != SQLITE_OK)
            throw std::runtime_error(sqlite3_errmsg(db));
    };
    run("CREATE TABLE IF NOT EXISTS users (name TEXT PRIMARY KEY)");

    run("BEGIN IMMEDIATE");
    publisher.push(db, Welcome{user});
    run("INSERT INTO users VALUES (%Q)");
    run("COMMIT");
}

void print(const Email& email) { std::cout << email.to + ": " + email.text + "\n" << std::flush; }

int main(int argc, char** argv) try {
    rowq::Broker broker{"sqlite:app.db"};
    const auto jobs = rowq::create_standard_table(broker);
    const rowq::Publisher publisher{broker, jobs};

    if (argc == 2) {
        sign_up(argv[1], publisher);
    } else {
        broker.subscribe(jobs, handlers(publisher, print)).workers(4);
        broker.run(); // until SIGINT or SIGTERM
    }
} catch (const std::exception& error) {
    std::cerr << error.what() << '\n';
    return 1;
}
