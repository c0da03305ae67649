// Test databases and sessions that use libmariadb directly.
#include "support/mysql_database.hpp"

#if ROWQ_WITH_MYSQL

#include "core/storage/db/mysql/url.hpp"

#include <mysql.h>
#include <unistd.h>

#include <atomic>
#include <cstdlib>
#include <stdexcept>

namespace rowq::test {

namespace {

class MysqlSession final : public Session {
public:
    explicit MysqlSession(const std::string& url) : connection_(mysql_init(nullptr), mysql_close) {
        const detail::db::MysqlUrl address(url);
        MYSQL* const handle = connection_.get();
        mysql_options(handle, MYSQL_SET_CHARSET_NAME, "utf8mb4");
        const bool tcp = address.socket.empty();
        if (mysql_real_connect(
                handle, tcp ? address.host.c_str() : nullptr, address.user.c_str(),
                address.password.c_str(), address.database.c_str(), tcp ? address.port : 0,
                tcp ? nullptr : address.socket.c_str(), CLIENT_MULTI_STATEMENTS) == nullptr)
            throw std::runtime_error(mysql_error(handle));
        run("SET SESSION time_zone = '+00:00', sql_mode = "
            "'ANSI_QUOTES,PIPES_AS_CONCAT,NO_BACKSLASH_ESCAPES,STRICT_ALL_TABLES'");
        run(mariadb_connection(handle) != 0 ? "SET SESSION max_recursive_iterations = 100000000"
                                            : "SET SESSION cte_max_recursion_depth = 100000000");
    }

    void* handle() noexcept override { return connection_.get(); }

    Rows rows(const std::string& sql) override {
        if (sql.find("innodb_trx") == std::string::npos) return execute(sql);
        // The server refreshes this table only after 100 ms without a reader, so concurrent tests
        // must take turns, or all of them would see the same stale contents indefinitely.
        execute("DO GET_LOCK('rowq_test_innodb_trx', 60); DO SLEEP(0.11)");
        Rows result = execute(sql);
        execute("DO RELEASE_LOCK('rowq_test_innodb_trx')");
        return result;
    }

    Rows execute(const std::string& sql) {
        MYSQL* const handle = connection_.get();
        int status = mysql_real_query(handle, sql.data(), sql.size());
        Rows rows;
        for (; status == 0; status = mysql_next_result(handle)) rows = next_rows();
        if (status > 0) throw std::runtime_error(sql + ": " + mysql_error(handle));
        return rows;
    }

    // `which` is a condition on information_schema.processlist.
    long long terminate(const std::string& which) override {
        const auto ids = column(
            "SELECT id FROM information_schema.processlist WHERE db = DATABASE() AND id <> "
            "CONNECTION_ID() AND (" +
            which + ")");
        for (const auto& id : ids) {
            const std::string end = "KILL " + id; // fails harmlessly if already gone
            static_cast<void>(mysql_real_query(connection_.get(), end.data(), end.size()));
        }
        return static_cast<long long>(ids.size());
    }

private:
    Rows next_rows() {
        Rows rows;
        const std::unique_ptr<MYSQL_RES, decltype(&mysql_free_result)> result(
            mysql_store_result(connection_.get()), mysql_free_result);
        if (!result) return rows;
        while (const MYSQL_ROW row = mysql_fetch_row(result.get())) {
            const unsigned long* const lengths = mysql_fetch_lengths(result.get());
            auto& next = rows.emplace_back();
            for (unsigned i = 0; i < mysql_num_fields(result.get()); ++i)
                next.push_back(row[i] == nullptr ? "NULL" : std::string(row[i], lengths[i]));
        }
        return rows;
    }

    std::unique_ptr<MYSQL, decltype(&mysql_close)> connection_;
};

class MysqlDatabase final : public TestDatabase {
public:
    explicit MysqlDatabase(Server server)
        : kind_(server),
          server_(std::getenv(server == Server::mysql ? "ROWQ_TEST_MYSQL" : "ROWQ_TEST_MARIADB")) {
        static std::atomic<int> count{0};
        name_ = "rowq_test_" + std::to_string(getpid()) + "_" + std::to_string(++count);
        url_ = with_database(server_, name_);
        MysqlSession(server_).run(
            "DROP DATABASE IF EXISTS " + name_ + "; CREATE DATABASE " + name_ +
            " CHARACTER SET utf8mb4 COLLATE utf8mb4_bin");
    }

    // Terminates remaining sessions first, because their locks would block the drop.
    ~MysqlDatabase() override {
        try {
            MysqlSession session(url_);
            session.terminate("true");
            session.run("DROP DATABASE " + name_);
        } catch (const std::exception&) {
            return; // the server has already stopped
        }
    }

    [[nodiscard]] Server server() const noexcept override { return kind_; }
    [[nodiscard]] const std::string& url() const noexcept override { return url_; }
    [[nodiscard]] std::unique_ptr<Session> connect() const override {
        return std::make_unique<MysqlSession>(url_);
    }

private:
    Server kind_;
    std::string server_;
    std::string name_;
    std::string url_;
};

} // namespace

std::unique_ptr<TestDatabase> make_mysql_database(Server server) {
    return std::make_unique<MysqlDatabase>(server);
}

std::unique_ptr<Session> connect_to_mysql(const std::string& url) {
    return std::make_unique<MysqlSession>(url);
}

} // namespace rowq::test

#endif
