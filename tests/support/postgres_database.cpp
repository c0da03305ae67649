// Test databases and sessions that use libpq directly.
#include "support/postgres_database.hpp"

#if ROWQ_WITH_POSTGRES

#include "core/storage/db/url.hpp"

#include <libpq-fe.h>
#include <unistd.h>

#include <atomic>
#include <cstdlib>
#include <stdexcept>

namespace rowq::test {

namespace {

// Splits at the semicolons outside of quotes and of $$.
std::vector<std::string> statements_of(const std::string& sql) {
    std::vector<std::string> statements(1);
    bool in_quotes = false, in_body = false;
    for (std::size_t i = 0; i < sql.size(); ++i) {
        if (sql[i] == '\'' && !in_body) in_quotes = !in_quotes;
        if (sql.compare(i, 2, "$$") == 0 && !in_quotes) in_body = !in_body;
        if (sql[i] == ';' && !in_quotes && !in_body)
            statements.emplace_back();
        else
            statements.back() += sql[i];
    }
    return statements;
}

class PostgresSession final : public Session {
public:
    explicit PostgresSession(const std::string& url)
        : connection_(PQconnectdb(detail::db::without_option(url, "pool_mode").c_str()), PQfinish) {
        if (PQstatus(connection_.get()) != CONNECTION_OK)
            throw std::runtime_error(PQerrorMessage(connection_.get()));
        run("SET client_min_messages = warning; SET timezone = 'UTC'");
    }

    void* handle() noexcept override { return connection_.get(); }

    // Citus rejects most DDL that is sent together with other statements.
    Rows rows(const std::string& sql) override {
        if (std::getenv("ROWQ_TEST_CITUS") == nullptr) return send(sql);
        Rows last;
        for (const auto& statement : statements_of(sql)) {
            if (statement.find_first_not_of(" \n") != std::string::npos) last = send(statement);
        }
        return last;
    }

    Rows send(const std::string& sql) {
        const std::unique_ptr<PGresult, decltype(&PQclear)> result(
            PQexec(connection_.get(), sql.c_str()), PQclear);
        const auto status = PQresultStatus(result.get());
        if (status != PGRES_TUPLES_OK && status != PGRES_COMMAND_OK)
            throw std::runtime_error(sql + ": " + PQerrorMessage(connection_.get()));
        Rows rows(static_cast<std::size_t>(PQntuples(result.get())));
        for (std::size_t r = 0; r < rows.size(); ++r) {
            for (int c = 0; c < PQnfields(result.get()); ++c) {
                const int row = static_cast<int>(r);
                rows[r].emplace_back(
                    PQgetisnull(result.get(), row, c) != 0 ? "NULL"
                                                           : PQgetvalue(result.get(), row, c));
            }
        }
        return rows;
    }

    // `which` is a condition on pg_stat_activity.
    long long terminate(const std::string& which) override {
        return number(
            "SELECT count(pg_terminate_backend(pid)) FROM pg_stat_activity WHERE datname = "
            "current_database() AND backend_type = 'client backend' AND pid <> pg_backend_pid() AND (" +
            which + ")");
    }

private:
    std::unique_ptr<PGconn, decltype(&PQfinish)> connection_;
};

class PostgresDatabase final : public TestDatabase {
public:
    PostgresDatabase() : server_(std::getenv("ROWQ_TEST_POSTGRES")) {
        const char* proxy = std::getenv("ROWQ_TEST_POSTGRES_PROXY");
        static std::atomic<int> count{0};
        name_ = "rowq_test_" + std::to_string(getpid()) + "_" + std::to_string(++count);
        direct_ = with_database(server_, name_);
        url_ = with_database(proxy == nullptr ? server_ : proxy, name_);
        PostgresSession session(server_);
        drop(session);
        session.run("CREATE DATABASE " + name_);
    }

    ~PostgresDatabase() override {
        try {
            PostgresSession session(server_);
            drop(session);
        } catch (const std::exception&) {
            return; // the server has already stopped
        }
    }

    [[nodiscard]] Server server() const noexcept override { return Server::postgres; }
    [[nodiscard]] const std::string& url() const noexcept override { return url_; }
    [[nodiscard]] std::unique_ptr<Session> connect() const override {
        return std::make_unique<PostgresSession>(direct_);
    }

private:
    // FORCE needs PostgreSQL 13.
    void drop(Session& session) const {
        const bool forces = PQserverVersion(static_cast<PGconn*>(session.handle())) >= 130'000;
        if (!forces)
            session.run(
                "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = " +
                literal(name_));
        session.run("DROP DATABASE IF EXISTS " + name_ + (forces ? " WITH (FORCE)" : ""));
    }

    std::string server_;
    std::string name_;
    std::string direct_;
    std::string url_; // goes through ROWQ_TEST_POSTGRES_PROXY if that is set
};

// Citus does not distribute new databases, so a test on Citus gets a distributed schema. Its direct
// sessions lead to the coordinator, where DDL must run. tests/citus/run explains ROWQ_TEST_CITUS.
class DistributedSchema final : public TestDatabase {
public:
    DistributedSchema() : cluster_(std::getenv("ROWQ_TEST_POSTGRES")) {
        static std::atomic<int> count{0};
        name_ = "rowq_test_" + std::to_string(getpid()) + "_" + std::to_string(++count);
        direct_ = cluster_ + (cluster_.find('?') == std::string::npos ? "?" : "&") +
                  "options=-csearch_path%3D" + name_;
        PostgresSession session(cluster_);
        session.run("SET citus.enable_schema_based_sharding = on; CREATE SCHEMA " + name_);
        session.run("CREATE TABLE " + name_ + ".placement ()"); // the first table chooses the node
        node_ = direct_ +
                session.one(
                    "SELECT format('&host=%s&port=%s', nodename, nodeport) FROM pg_dist_shard JOIN"
                    " pg_dist_shard_placement USING (shardid) WHERE logicalrelid = to_regclass(" +
                    literal(name_ + ".placement") + ")");
    }

    ~DistributedSchema() override {
        try {
            forget_session();
            PostgresSession(cluster_).run(
                "SET lock_timeout = '10s'; DROP SCHEMA " + name_ + " CASCADE");
        } catch (const std::exception&) {
            return; // a session of the test still has a lock
        }
    }

    [[nodiscard]] Server server() const noexcept override { return Server::postgres; }
    [[nodiscard]] const std::string& url() const noexcept override {
        const std::string_view route = std::getenv("ROWQ_TEST_CITUS");
        if (route == "coordinator") return direct_;
        const bool is_ready =
            route == "node" || connect()->one("SELECT to_regclass('rowq_migrations')") != "NULL";
        return is_ready ? node_ : direct_;
    }
    [[nodiscard]] std::unique_ptr<Session> connect() const override {
        return std::make_unique<PostgresSession>(direct_);
    }

private:
    std::string cluster_;
    std::string name_;
    std::string direct_;
    std::string node_;
};

} // namespace

std::unique_ptr<Session> connect_to_postgres(const std::string& url) {
    return std::make_unique<PostgresSession>(url);
}

std::unique_ptr<TestDatabase> make_postgres_database() {
    if (std::getenv("ROWQ_TEST_CITUS") != nullptr) return std::make_unique<DistributedSchema>();
    return std::make_unique<PostgresDatabase>();
}

} // namespace rowq::test

#endif
