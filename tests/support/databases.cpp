// Test database helpers that are common to all servers.
#include "support/databases.hpp"

#include "support/mysql_database.hpp"
#include "support/postgres_database.hpp"
#include "support/sqlite_database.hpp"

#include <algorithm>
#include <cstdlib>
#include <stdexcept>

namespace rowq::test {

std::string literal(std::string_view text) {
    std::string quoted = "'";
    for (const char c : text) quoted.append(c == '\'' ? 2 : 1, c);
    return quoted + "'";
}

std::string_view to_string(Server server) noexcept {
    switch (server) {
    case Server::postgres: return "postgres";
    case Server::sqlite: return "sqlite";
    case Server::mysql: return "mysql";
    case Server::mariadb: return "mariadb";
    }
    return "";
}

std::vector<Server> all_servers() {
    std::vector<Server> servers;
#if ROWQ_WITH_POSTGRES
    servers.push_back(Server::postgres);
#endif
#if ROWQ_WITH_SQLITE
    servers.push_back(Server::sqlite);
#endif
#if ROWQ_WITH_MYSQL
    servers.push_back(Server::mariadb);
    servers.push_back(Server::mysql);
#endif
    return servers;
}

std::optional<std::string> missing(Server server) {
    if (server == Server::sqlite) return std::nullopt;
    std::string variable = "ROWQ_TEST_";
    for (const char c : to_string(server)) variable += static_cast<char>(c - 'a' + 'A');
    const char* url = std::getenv(variable.c_str());
    if (url != nullptr && *url != '\0') return std::nullopt;
    return "no server: set " + variable + ", or run under `tools/servers run --`";
}

std::optional<std::string> missing_tcp() {
    if (std::getenv("ROWQ_TEST_POSTGRES_TCP") != nullptr) return std::nullopt;
    return "no PostgreSQL server by TCP: set ROWQ_TEST_POSTGRES_TCP";
}

bool all_required() {
    const char* required = std::getenv("ROWQ_REQUIRE");
    return required != nullptr && std::string_view(required) == "all";
}

std::string Session::one(const std::string& sql) {
    const Rows found = rows(sql);
    if (found.size() != 1 || found.front().empty())
        throw std::runtime_error(
            "expected one row, got " + std::to_string(found.size()) + ": " + sql);
    return found.front().front();
}

std::vector<std::string> Session::column(const std::string& sql) {
    std::vector<std::string> values;
    for (const auto& row : rows(sql)) values.push_back(row.at(0));
    return values;
}

Session& TestDatabase::session() {
    if (!session_) session_ = connect();
    return *session_;
}

std::unique_ptr<TestDatabase> make_database(Server server) {
#if ROWQ_WITH_POSTGRES
    if (server == Server::postgres) return make_postgres_database();
#endif
#if ROWQ_WITH_SQLITE
    if (server == Server::sqlite) return make_sqlite_database();
#endif
#if ROWQ_WITH_MYSQL
    if (server == Server::mysql || server == Server::mariadb) return make_mysql_database(server);
#endif
    throw std::runtime_error("no such server");
}

std::unique_ptr<Session> connect_to(const std::string& url) {
#if ROWQ_WITH_POSTGRES
    if (url.starts_with("postgres")) return connect_to_postgres(url);
#endif
#if ROWQ_WITH_MYSQL
    if (url.starts_with("mysql") || url.starts_with("mariadb")) return connect_to_mysql(url);
#endif
#if ROWQ_WITH_SQLITE
    if (url.starts_with("sqlite:")) return connect_to_sqlite(url.substr(url.find(':') + 1));
#endif
    throw std::runtime_error("no driver for " + url);
}

std::unique_ptr<Session> connect_through(const TestDatabase& database, const std::string& url) {
    return database.server() == Server::sqlite ? database.connect() : connect_to(url);
}

std::string with_database(const std::string& url, const std::string& name) {
    const auto scheme = url.find("://");
    if (scheme == std::string::npos) throw std::runtime_error("not a server's connection URL");
    const auto end = std::min(url.find('?', scheme), url.size());
    const auto slash = std::min(url.find('/', scheme + 3), end);
    return url.substr(0, slash) + "/" + name + url.substr(end);
}

} // namespace rowq::test
