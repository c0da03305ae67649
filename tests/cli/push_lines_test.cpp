// push --lines handles input of any size in bounded memory, all or nothing.
#include "cli/program_fixture.hpp"

#include <string>

namespace rowq::test { namespace {

using PushLines = CliTest;

ROWQ_CASES(PushLines, cases_of(ClaimStrategy::lease));

TEST_P(PushLines, keeps_order_and_prints_every_id) {
    const auto ended = run("{ seq -f %0999g 2500; printf '\\nlast'; } | rowq push --lines >ids");
    ASSERT_EQ(ended.status, 0) << ended.err;
    EXPECT_EQ(lines("ids"), session().column("SELECT id FROM rowq_jobs ORDER BY id"));
    const auto payloads = session().column("SELECT payload FROM rowq_jobs ORDER BY id");
    ASSERT_EQ(payloads.size(), 2'501U);
    for (std::size_t i = 0; i < 2'500; ++i) {
        ASSERT_EQ(payloads[i].size(), 999U);
        ASSERT_EQ(std::stoul(payloads[i]), i + 1);
    }
    EXPECT_EQ(payloads[2'500], "last");
}

TEST_P(PushLines, writes_and_prints_nothing_when_the_last_line_is_rejected) {
    session().run(
        GetParam().server == Server::sqlite
            ? "ALTER TABLE rowq_jobs ADD COLUMN extra CHECK (payload <> 'bad')"
            : "ALTER TABLE rowq_jobs ADD CHECK (payload <> 'bad')");
    const auto ended = run("{ seq -f %0999g 2500; echo bad; } | rowq push --lines");
    EXPECT_NE(ended.status, 0);
    EXPECT_EQ(ended.out, "");
    EXPECT_EQ(session().number("SELECT count(*) FROM rowq_jobs"), 0);
}

TEST_P(PushLines, needs_a_temporary_directory_for_large_input_only) {
    EXPECT_EQ(run("seq 3 | TMPDIR=missing rowq push --lines").status, 0);
    const auto ended = run("seq -f %0999g 2500 | TMPDIR=missing rowq push --lines");
    EXPECT_NE(ended.err.find("TMPDIR"), std::string::npos) << ended.err;
    EXPECT_EQ(session().number("SELECT count(*) FROM rowq_jobs"), 3);
}

// Sanitizers keep freed memory in quarantine.
#ifndef ROWQ_SANITIZED
TEST_P(PushLines, uses_less_memory_than_its_input) {
    // The ids overflow the pipe, so the process is still alive when the first one is read.
    const auto ended = run(
        "yes $(printf %02499d 0) | head -n 14000 | sh -c 'echo $$ >pid; exec rowq push --lines "
        "--json' | { read -r; awk '/VmHWM/ {print $2}' /proc/$(cat pid)/status; cat >/dev/null; }");
    ASSERT_EQ(session().number("SELECT count(*) FROM rowq_jobs"), 14'000) << ended.err;
    EXPECT_LT(std::stol(ended.out), 34'000); // KiB
}
#endif

}} // namespace rowq::test
