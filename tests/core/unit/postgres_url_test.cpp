// Tests PostgreSQL connection URLs: default libpq options and per-host connection attempts.
#if ROWQ_WITH_POSTGRES

#include "core/storage/db/postgres/error.hpp"
#include "core/storage/db/postgres/url.hpp"

#include <gtest/gtest.h>

namespace rowq::test { namespace {

using namespace std::chrono_literals;
using namespace detail::db;

std::string option(const PostgresUrl& address, const std::string& key, std::size_t attempt = 0) {
    const auto& options = address.attempts().at(attempt);
    const auto found = options.find(key);
    return found == options.end() ? "-" : found->second;
}

TEST(PostgresUrl, adds_keepalive_defaults) {
    const PostgresUrl plain("postgresql://u:p@h/d", 30s);
    EXPECT_EQ(option(plain, "keepalives_idle"), "15");
    EXPECT_EQ(option(plain, "keepalives_interval"), "5");
    EXPECT_EQ(option(plain, "keepalives_count"), "3");
    EXPECT_EQ(option(plain, "tcp_user_timeout"), "30000");
    EXPECT_EQ(option(plain, "fallback_application_name"), "rowq");
    EXPECT_EQ(option(plain, "client_encoding"), "UTF8");
    EXPECT_EQ(option(plain, "password"), "p");
    EXPECT_FALSE(plain.connect_timeout());

    const PostgresUrl own(
        "postgresql://h/d?keepalives_idle=60&tcp_user_timeout=5&client_encoding=latin1&connect_timeout=3",
        30s);
    EXPECT_EQ(option(own, "keepalives_idle"), "60");
    EXPECT_EQ(option(own, "tcp_user_timeout"), "5");
    EXPECT_EQ(option(own, "client_encoding"), "UTF8");
    EXPECT_EQ(own.connect_timeout(), 3s);
}

// A starting worker waits for such a limit.
TEST(PostgresErrors, of_a_full_pgbouncer_are_a_limit_on_connections) {
    for (const std::string text :
         {"no more connections allowed (max_client_conn)",
          "client connections exceeded (max_db_client_connections)",
          "client connections exceeded (max_user_client_connections)"})
        EXPECT_EQ(
            connect_error("url", "FATAL:  08P01: " + text).cause(),
            ErrorCause::too_many_connections);
}

TEST(PostgresUrl, makes_one_attempt_per_host) {
    const PostgresUrl address("postgresql://h1:1,h2:2/d?hostaddr=127.0.0.1,127.0.0.2", 30s);
    ASSERT_EQ(address.attempts().size(), 2U);
    EXPECT_EQ(option(address, "host", 1), "h2");
    EXPECT_EQ(option(address, "hostaddr", 1), "127.0.0.2");
    EXPECT_EQ(option(address, "port", 1), "2");
    const PostgresUrl one_port("postgresql:///d?host=a,b&port=7", 30s);
    ASSERT_EQ(one_port.attempts().size(), 2U);
    EXPECT_EQ(option(one_port, "port", 1), "7");
    EXPECT_EQ(PostgresUrl("postgresql://", 30s).attempts().size(), 1U);
    EXPECT_EQ(PostgresUrl("postgresql:///d?host=a,b&port=1,2,3", 30s).attempts().size(), 1U);
}

TEST(PostgresUrl, asks_every_host_for_a_standby_before_it_takes_another) {
    const PostgresUrl address("postgresql://a,b/d?target_session_attrs=prefer-standby", 30s);
    ASSERT_EQ(address.attempts().size(), 4U);
    EXPECT_EQ(option(address, "target_session_attrs", 1), "standby");
    EXPECT_EQ(option(address, "host", 1), "b");
    EXPECT_EQ(option(address, "target_session_attrs", 2), "any");
    EXPECT_EQ(option(address, "host", 2), "a");
}

}} // namespace rowq::test

#endif
