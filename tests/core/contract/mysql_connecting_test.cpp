// Connecting to MySQL and MariaDB: session setup, TLS, authentication and connection errors.
#include "support/child.hpp"
#include "support/postgres_driver.hpp"
#include "support/required.hpp"

#if ROWQ_WITH_MYSQL

#include "core/foundation/base/value_conversions.hpp"
#include "core/storage/db/mysql/url.hpp"

#include <fmt/format.h>
#include <unistd.h>

#include <array>
#include <stdexcept>

namespace rowq::test { namespace {

using namespace std::chrono_literals;
using namespace detail::db;

class MysqlConnecting : public testing::TestWithParam<Server> {
protected:
    void SetUp() override {
        ROWQ_SKIP_IF(missing(GetParam()));
        created_ = make_database(GetParam());
        address_.emplace(created_->url());
    }
    [[nodiscard]] bool mysql() const { return GetParam() == Server::mysql; }
    [[nodiscard]] Session& beside() { return created_->session(); }

    // Builds a connection URL that uses TCP.
    [[nodiscard]] std::string url(
        const std::string& user, const std::string& password, const std::string& options = "") {
        return fmt::format(
            "mysql://{}:{}@127.0.0.1:{}/{}?{}", user, password, address_->port, address_->database,
            options);
    }
    [[nodiscard]] std::string own(const std::string& options = "") {
        return url(address_->user, address_->password, options);
    }
    // Runs `statement` on a new connection and returns the first row as text.
    [[nodiscard]] static std::vector<std::string> asked(
        const std::string& url, const std::string& statement) {
        const auto database = open_database(url, {});
        const Query query(statement);
        const std::array calls{Call{&query, {}}};
        auto result = std::move(database->read(calls).front());
        std::vector<std::string> row;
        for (std::size_t i = 0; i < result.columns; ++i)
            row.push_back(as_text(result.at(0, i)).value_or("NULL"));
        return row;
    }
    [[nodiscard]] static std::string cipher(const std::string& url) {
        return asked(url, "SHOW SESSION STATUS LIKE 'Ssl_cipher'").at(1);
    }
    [[nodiscard]] static Error refused(const std::string& url, const Options& options = {}) {
        const auto error = thrown_by([&] {
            const auto database = open_database(url, options);
            static_cast<void>(database->server());
        });
        if (!error) throw std::runtime_error("it connected");
        EXPECT_EQ(error->code(), ErrorCode::connect);
        EXPECT_EQ(std::string(error->what()).find("hunter2"), std::string::npos) << error->what();
        return *error;
    }

    std::optional<MysqlUrl> address_;

private:
    std::unique_ptr<TestDatabase> created_;
};

GTEST_ALLOW_UNINSTANTIATED_PARAMETERIZED_TEST(MysqlConnecting);
INSTANTIATE_TEST_SUITE_P(
    Servers, MysqlConnecting, testing::Values(Server::mariadb, Server::mysql),
    [](const auto& each) { return std::string(to_string(each.param)); });

TEST(MysqlClientLibrary, is_refused_if_it_is_not_libmariadb) {
    Child program("other_mysql_library", {});
    EXPECT_TRUE(program.line().value_or("").starts_with("this program links libmysqlclient"));
}

TEST_P(MysqlConnecting, applies_session_settings) {
    const auto settings = asked(
        own(), fmt::format(
                   "SELECT @@time_zone, @@{}, @@autocommit, @@character_set_client, "
                   "@@sql_mode LIKE '%STRICT_ALL_TABLES%'",
                   mysql() ? "transaction_isolation" : "tx_isolation"));
    EXPECT_EQ(
        settings, (std::vector<std::string>{"+00:00", "READ-COMMITTED", "1", "utf8mb4", "1"}));
}

TEST_P(MysqlConnecting, prefers_the_socket_to_host_and_port) {
    const std::string host =
        "SELECT host FROM information_schema.processlist WHERE id = CONNECTION_ID()";
    EXPECT_NE(asked(own(), host).at(0), "localhost");
    EXPECT_EQ(asked(own("socket=" + address_->socket), host).at(0), "localhost");
}

// The MySQL test server has a self-signed certificate. The MariaDB test server has none.
TEST_P(MysqlConnecting, follows_ssl_mode_in_the_url) {
    const bool offered = mysql() || asked(own(), "SHOW VARIABLES LIKE 'have_ssl'").at(1) == "YES";
    EXPECT_EQ(cipher(own()).empty(), !offered);
    EXPECT_FALSE(refused(own("ssl_mode=verified")).retryable());
    if (offered)
        EXPECT_NE(cipher(own("ssl_mode=required")), "");
    else
        EXPECT_FALSE(refused(own("ssl_mode=required")).retryable());
}

TEST_P(MysqlConnecting, never_ignores_a_ca_file) {
    const std::string public_authorities = "ssl_ca=/etc/ssl/certs/ca-certificates.crt";
    EXPECT_FALSE(refused(own(public_authorities)).retryable());
    EXPECT_FALSE(refused(own(public_authorities + "&ssl_mode=required")).retryable());
}

TEST_P(MysqlConnecting, sends_nothing_when_tls_is_required_but_not_offered) {
    // Clears CLIENT_SSL in the greeting, as an attacker on the network would.
    Relay relay("127.0.0.1", std::to_string(address_->port));
    const std::string flags = mysql() ? "\xff" : "\xfe";
    relay.replace('\0' + flags + '\xff', '\0' + flags + '\xf7');
    for (const char* mode : {"required", "verified"}) {
        const auto error = refused(
            fmt::format("mysql://rowq:hunter2@{}/rowq?ssl_mode={}", relay.host_and_port(), mode));
        EXPECT_NE(error.text().find("TLS"), std::string::npos) << error.what();
        EXPECT_EQ(relay.round_trips(), 0) << mode;
    }
}

TEST_P(MysqlConnecting, is_refused_for_a_wrong_password_or_database) {
    EXPECT_FALSE(refused(url("rowq", "hunter2")).retryable());
    auto elsewhere = own();
    elsewhere.insert(elsewhere.find('?'), "_nothing");
    EXPECT_FALSE(refused(elsewhere).retryable());
}

TEST_P(MysqlConnecting, supports_each_authentication_plugin) {
    std::vector<std::string> plugins{"mysql_native_password"};
    if (mysql()) plugins = {"caching_sha2_password", "sha256_password"};
    for (const auto& plugin : plugins) {
        const std::string user = "u_" + std::to_string(::getpid());
        const std::string identified = mysql() ? "WITH " + plugin + " BY 'hunter2'"
                                               : "VIA " + plugin + " USING PASSWORD('hunter2')";
        beside().run("CREATE USER " + user + " IDENTIFIED " + identified);
        beside().run("GRANT ALL ON *.* TO " + user);
        EXPECT_EQ(asked(url(user, "hunter2"), "SELECT 1").at(0), "1") << plugin;
        beside().run("DROP USER " + user);
    }
}

TEST_P(MysqlConnecting, times_out_on_an_unresponsive_server) {
    const Relay silent("", "");
    const auto error =
        refused("mysql://u:hunter2@" + silent.host_and_port() + "/d", {.connect_timeout = 1s});
    EXPECT_TRUE(error.retryable());
}

TEST_P(MysqlConnecting, connection_refused_is_retryable) {
    EXPECT_TRUE(refused("mysql://u:hunter2@127.0.0.1:1/d").retryable());
}

}} // namespace rowq::test

#endif
