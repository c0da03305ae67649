// The CLI falls back to polling when it cannot watch an SQLite file with inotify.
#include "cli/program_fixture.hpp"
#include "core/foundation/platform/system.hpp"
#include "support/paths.hpp"

#include <algorithm>
#include <cerrno>
#include <string>

namespace rowq::test { namespace {

using WithoutInotify = CliTest;

ROWQ_CASES(WithoutInotify, cases_where([](const Case& c) {
               return c.server == Server::sqlite && c.strategy == ClaimStrategy::lease;
           }));

TEST_P(WithoutInotify, files_are_polled_with_one_warning) {
    if (!platform::is_linux_variant()) GTEST_SKIP() << "only the Linux variant uses inotify";
    const auto worker = start(
        "exec " + helper_program("refusing_kernel") + " file_watches " + std::to_string(EMFILE) +
        " " + work("--exec 'echo >>seen' 2>log"));
    for (std::size_t i = 1; i <= 3; ++i) {
        static_cast<void>(run("rowq push --quiet x"));
        ASSERT_TRUE(eventually_says("seen", i));
    }
    worker->signal(SIGTERM);
    EXPECT_EQ(worker->wait().status, 0);
    const auto log = lines("log");
    EXPECT_EQ(
        std::count_if(
            log.begin(), log.end(),
            [](const auto& line) { return line.find("found by polling") != std::string::npos; }),
        1);
}

}} // namespace rowq::test
