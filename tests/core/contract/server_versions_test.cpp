// Servers that are too old for a claim strategy are rejected at startup.
#include "support/matrix.hpp"
#include "support/relay_to.hpp"

namespace rowq::test { namespace {

using ServerVersions = QueueTest;

ROWQ_CASES(ServerVersions, cases_where([](const Case& c) { return c.server != Server::sqlite; }));

TEST_P(ServerVersions, old_server_error_names_the_required_version) {
    auto version = session().one(of("SHOW server_version", "", "SELECT VERSION()"));
    version.resize(std::min(version.size(), version.find_first_not_of("0123456789.")));
    std::string old(version.find('.'), '0');
    old.back() = '5';
    old += version.substr(version.find('.'));
    RelayTo between(database());
    between.replace(version, old);
    Broker broker(between.url(), options());
    broker.subscribe(jobs(), "q", [](const std::string&) {});
    const auto error = start_error(broker);
    ASSERT_TRUE(error);
    EXPECT_EQ(error->code(), ErrorCode::server_too_old) << error->what();
    const std::string text = error->what();
    EXPECT_NE(text.find(old), std::string::npos) << text;
    EXPECT_NE(text.find("or newer"), std::string::npos) << text;
}

}} // namespace rowq::test
