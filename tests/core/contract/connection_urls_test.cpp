// Invalid connection URLs and unreachable databases.
#include "support/matrix.hpp"
#include "support/required.hpp"

#include <cstdlib>

namespace rowq::test { namespace {

using namespace std::chrono_literals;

std::optional<Error> error_at(const std::string& url, const BrokerOptions& options = {}) {
    return error_of([&] { const Broker broker(url, options); });
}

TEST(ConnectionUrls, invalid_urls_are_rejected_without_leaking_the_password) {
    for (const std::string url :
         {"", "nonsense", "postgresql", "://", "postgresql//u:hunter2@h/d"}) {
        const auto error = error_at(url);
        ASSERT_TRUE(error) << url;
        EXPECT_TRUE(
            error->code() == ErrorCode::connect || error->code() == ErrorCode::missing_driver)
            << error->what();
        EXPECT_EQ(std::string(error->what()).find("hunter2"), std::string::npos) << error->what();
    }
}

#if !ROWQ_WITH_MYSQL
TEST(ConnectionUrls, missing_driver_is_reported) {
    const auto error = error_at("mysql://u:hunter2@host/app");
    ASSERT_TRUE(error);
    EXPECT_EQ(error->code(), ErrorCode::missing_driver);
    EXPECT_EQ(std::string(error->what()).find("hunter2"), std::string::npos) << error->what();
}
#endif

TEST(ConnectionUrls, invalid_broker_options_are_rejected) {
    for (const auto& options :
         {BrokerOptions().pool_size(1), BrokerOptions().connect_timeout(0ms),
          BrokerOptions().statement_timeout(0ms), BrokerOptions().grace(-1ms)}) {
        const auto error = error_at("sqlite::memory:", options);
        ASSERT_TRUE(error);
        EXPECT_EQ(error->code(), ErrorCode::invalid_config) << error->what();
    }
}

#if ROWQ_WITH_POSTGRES

std::optional<Error> start_at(const std::string& url) {
    Broker broker(url, BrokerOptions().connect_timeout(5s));
    broker.subscribe(describe(ClaimStrategy::row_lock), "q", [](const std::string&) {});
    return error_of([&] { broker.start(); });
}

TEST(ConnectionUrls, unreachable_server_is_a_connect_error) {
    const auto error = start_at("postgresql://rowq:hunter2@127.0.0.1:1/app");
    ASSERT_TRUE(error);
    EXPECT_EQ(error->code(), ErrorCode::connect);
    EXPECT_NE(std::string(error->what()).find("127.0.0.1"), std::string::npos) << error->what();
    EXPECT_EQ(std::string(error->what()).find("hunter2"), std::string::npos) << error->what();
}

TEST(ConnectionUrls, wrong_password_is_a_connect_error_and_is_not_leaked) {
    const char* tcp = std::getenv("ROWQ_TEST_POSTGRES_TCP");
    ROWQ_SKIP_IF(missing_tcp());
    const std::string url = tcp;
    const auto at = url.find('@');
    const auto error = start_at("postgresql://rowq:hunter2" + url.substr(at));
    ASSERT_TRUE(error);
    EXPECT_EQ(error->code(), ErrorCode::connect);
    EXPECT_EQ(std::string(error->what()).find("hunter2"), std::string::npos) << error->what();
}

#endif

#if ROWQ_WITH_SQLITE

TEST(ConnectionUrls, missing_directory_is_a_connect_error) {
    Broker broker("sqlite:/nowhere/at/all/app.db");
    broker.subscribe(describe(ClaimStrategy::row_lock), "q", [](const std::string&) {});
    const auto error = error_of([&] { broker.start(); });
    ASSERT_TRUE(error);
    EXPECT_EQ(error->code(), ErrorCode::connect) << error->what();
    EXPECT_NE(std::string(error->what()).find("/nowhere/at/all/app.db"), std::string::npos);
}

#endif

}} // namespace rowq::test
