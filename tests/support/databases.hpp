// A private database for each test, with direct sessions that bypass rowq.
#pragma once

#include "core/storage/db/database_kind.hpp"

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace rowq::test {

using Server = detail::db::Kind;

// For example, "postgres".
[[nodiscard]] std::string_view to_string(Server server) noexcept;

// Returns the servers for which this build has drivers.
[[nodiscard]] std::vector<Server> all_servers();

// Selects the value for `server`. MariaDB uses the MySQL value.
template <class T>
[[nodiscard]] T of(Server server, T postgres, T sqlite, T mysql) {
    if (server == Server::postgres) return postgres;
    return server == Server::sqlite ? sqlite : mysql;
}

// Quotes `text` as an SQL string literal.
[[nodiscard]] std::string literal(std::string_view text);

// Returns why tests cannot use this server, or nullopt if they can.
[[nodiscard]] std::optional<std::string> missing(Server server);

// Like missing(), for tests that need PostgreSQL over TCP with a password.
[[nodiscard]] std::optional<std::string> missing_tcp();

// ROWQ_REQUIRE=all: a missing server fails the test instead of skipping it.
[[nodiscard]] bool all_required();

// A result set as text. NULL appears as "NULL".
using Rows = std::vector<std::vector<std::string>>;

// A direct database session. Not thread safe. Throws std::runtime_error with the server's message.
class Session {
public:
    virtual ~Session() = default;

    // One statement's rows, or those of the last of several.
    virtual Rows rows(const std::string& sql) = 0;

    void run(const std::string& sql) { static_cast<void>(rows(sql)); }
    // The first column of the only row.
    [[nodiscard]] std::string one(const std::string& sql);
    [[nodiscard]] long long number(const std::string& sql) { return std::stoll(one(sql)); }
    // The first column of each row.
    [[nodiscard]] std::vector<std::string> column(const std::string& sql);

    // Returns the native PGconn, sqlite3 or MYSQL handle.
    [[nodiscard]] virtual void* handle() noexcept = 0;

    // Terminates the database's other sessions that match the SQL condition `which`, and returns
    // their number (always 0 on SQLite).
    virtual long long terminate(const std::string& which) { return static_cast<void>(which), 0; }
};

// An empty database that is dropped on destruction, even if still in use. Check missing() first.
class TestDatabase {
public:
    virtual ~TestDatabase() = default;
    TestDatabase() = default;
    TestDatabase(const TestDatabase&) = delete;
    TestDatabase& operator=(const TestDatabase&) = delete;

    [[nodiscard]] virtual Server server() const noexcept = 0;
    [[nodiscard]] bool postgres() const noexcept { return server() == Server::postgres; }
    [[nodiscard]] std::string of(
        const char* postgres, const char* sqlite, const char* mysql) const {
        return test::of(server(), postgres, sqlite, mysql);
    }

    // The connection URL for rowq.
    [[nodiscard]] virtual const std::string& url() const noexcept = 0;

    [[nodiscard]] virtual std::unique_ptr<Session> connect() const = 0;

    // Returns a shared session, opened on first use and again after forget_session().
    [[nodiscard]] Session& session();
    void forget_session() noexcept { session_.reset(); }

private:
    std::unique_ptr<Session> session_;
};

[[nodiscard]] std::unique_ptr<TestDatabase> make_database(Server server);

[[nodiscard]] std::unique_ptr<Session> connect_to(const std::string& url);

// Opens a session through a relay's `url`. SQLite ignores it.
[[nodiscard]] std::unique_ptr<Session> connect_through(
    const TestDatabase& database, const std::string& url);

// Replaces the database name in a connection URL.
[[nodiscard]] std::string with_database(const std::string& url, const std::string& name);

inline long long terminate_sessions(Session& session, const std::string& which = "true") {
    return session.terminate(which);
}

} // namespace rowq::test
