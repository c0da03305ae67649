// Tests the filters and paging of `rowq ls`, and `rowq retry`, `rowq cancel` and `rowq delete`.
#include "cli/program_fixture.hpp"

namespace rowq::test { namespace {

// The commands have no SQL of their own, so one database is enough.
class JobActions : public CliTest {
protected:
    // Runs a command, and checks its exit status, its output and a part of its error output.
    void expect(
        const std::string& command, int status, const std::string& out,
        const std::string& err = "") const {
        const auto ended = run(command);
        EXPECT_EQ(ended.status, status) << command << ": " << ended.err;
        EXPECT_EQ(ended.out, out) << command;
        EXPECT_TRUE(err.empty() ? ended.err.empty() : ended.err.find(err) != std::string::npos)
            << command << ": " << ended.err;
    }
    static std::string ids_of(const std::string& options) {
        return "rowq ls " + options + " | tail -n +2 | cut -d' ' -f1 | xargs";
    }
};
ROWQ_CASES(JobActions, cases_where([](const Case& c) {
               return c.server == Server::sqlite && c.strategy == ClaimStrategy::lease;
           }));

TEST_P(JobActions, ls_fills_its_limit_and_names_the_next_page) {
    expect("seq 25000 | rowq push --quiet --lines", 0, "");
    const auto first = run(ids_of("--search 2499 --limit 4"));
    EXPECT_EQ(first.out, "2499 12499 22499 24990\n");
    const auto cursor = first.err.substr(first.err.find("--cursor"));
    expect(
        ids_of("--search 2499 " + cursor.substr(0, cursor.find('\n'))), 0,
        "24991 24992 24993 24994 24995 24996 24997 24998 24999\n");

    expect("seq 10000 | rowq push --quiet --lines", 0, "");
    expect("rowq stats | grep -c '~35000'", 0, "1\n", "--exact");
    expect(R"(rowq stats --json | grep -c '"due":"estimate"')", 0, "1\n");
    expect("rowq stats --exact | grep -c ' 35000'", 0, "1\n");
}

TEST_P(JobActions, filters_select_the_jobs_to_change) {
    expect(
        "seq 3 | rowq push --quiet --lines --delay 1h; rowq push --quiet --queue other x", 0, "");
    expect("rowq retry --all", 0, "0 retried\n", "--state scheduled");
    session().run("UPDATE rowq_jobs SET attempt = 2 WHERE id = 2");
    expect("rowq retry --state scheduled --dry-run", 0, "2 would be retried\n");
    expect("rowq retry --search 2", 0, "1 retried\n");
    expect("rowq retry --queue other", 0, "0 retried\n", "rowq redrive");
    expect(
        "rowq cancel --state scheduled --dry-run --json", 0,
        "{\"cancelled\":2,\"dry_run\":true}\n");
    expect("rowq cancel --state scheduled", 0, "2 cancelled\n");
    for (const std::string command : {"redrive", "redrive --limit 1", "cancel", "delete"})
        expect("rowq " + command, 2, "", "no jobs are selected");
    expect("rowq redrive --all", 0, "0 moved\n", "skipped 2 cancelled jobs");
    expect("rowq redrive 1", 0, "1 moved\n");
    expect(ids_of("--state cancelled"), 0, "3\n");
    expect("rowq delete --queue default --limit 2", 0, "2 deleted\n");
    expect("rowq delete --all --json", 0, "{\"deleted\":2}\n");
}

TEST_P(JobActions, each_id_gets_an_answer) {
    expect("seq 3 | rowq push --quiet --lines --delay 1h", 0, "");
    expect("rowq cancel 1 --dry-run", 0, "job 1 would be cancelled\n");
    expect("rowq cancel 1 9", 1, "job 1 was cancelled\n", "there is no job 9");
    expect("rowq cancel 1", 1, "", "job 1 has finished already");
    expect("rowq retry 1 2", 1, "1 retried\n", "rowq redrive 1");
    expect("rowq retry 2", 0, "0 retried\n", "due already");
    expect("rowq delete 1 --json", 0, "{\"id\":\"1\",\"result\":\"deleted\"}\n");
    expect(ids_of(""), 0, "2 3\n");
}

TEST_P(JobActions, cancel_stops_a_running_job) {
    expect("rowq push --quiet x", 0, "");
    const auto worker = start("exec " + work("--exec 'sleep 600'"));
    ASSERT_TRUE(eventually([&] { return run(ids_of("--state running")).out == "1\n"; }));
    expect("rowq cancel --all", 0, "0 cancelled\n");
    expect("rowq cancel 1 --timeout 60s", 0, "job 1 was cancelled\n");
    expect(ids_of("--state cancelled"), 0, "1\n");
}

TEST_P(JobActions, dead_letters_need_no_destination) {
    expect("rowq push --quiet --queue mail x; rowq push --quiet --queue failed stray", 0, "");
    ASSERT_EQ(
        run(work("--queue mail --drain --max-attempts 1 --dead-letter failed --exec false")).status,
        0);
    expect(R"(rowq stats --json | grep -c '"due":2')", 0, "1\n");
    expect("rowq delete --older-than 0s --state dead", 0, "0 deleted\n");
    expect("rowq redrive --from failed", 0, "1 moved\n");
    expect("rowq redrive --from failed --to mail", 0, "0 moved\n", "only jobs that have failed");
    expect(ids_of("--queue mail"), 0, "1\n");
    expect(ids_of("--queue failed"), 0, "2\n");
}

TEST_P(JobActions, kinds_are_shown_and_select_jobs) {
    expect(
        "rowq push --quiet --kind mail a; rowq push --quiet --kind Mail b; rowq push --quiet c", 0,
        "");
    expect(
        "rowq schedule add s --quiet --cron @yearly --kind mail d; rowq schedule run s", 0, "4\n");
    expect(ids_of("--kind mail"), 0, "1 4\n");
    for (const std::string command :
         {"show 1", "show 1 --json", "explain 1", "schedule ls", "schedule ls --json",
          "stats --json"})
        expect("rowq " + command + " | grep mail >/dev/null", 0, "");
    expect("rowq cancel --kind Mail", 0, "1 cancelled\n");
    expect(
        "rowq stats | awk '{print $1, $2, $8}'", 0,
        "QUEUE/KIND DUE CANCELLED\ndefault 3 1\nMail 0 1\nmail 2 0\n(none) 1 0\n");
}

TEST_P(JobActions, push_takes_a_time_with_an_offset) {
    expect(
        "rowq push --quiet x --due-at 2099-01-31T09:00+01:00; rowq push --quiet x --due-at '2099-01-31 03:00:00 -05'",
        0, "");
    expect("rowq ls --state scheduled --json | grep -c '2099-01-31 08:00:00.000000Z'", 0, "2\n");
    expect("rowq push x --due-at 2099-01-31T09:00:00", 2, "", "UTC offset");
}

using JobActionsEverywhere = JobActions;
ROWQ_CASES(JobActionsEverywhere, cross_section());

TEST_P(JobActionsEverywhere, a_moved_unique_job_waits_for_its_key) {
    expect(
        "rowq push --quiet --queue typo --unique-key k a; rowq push --quiet --unique-key k b; rowq push --quiet --queue typo --delay 1h c",
        0, "");
    expect("rowq move --queue typo --to default", 0, "2 moved\n");
    expect("rowq move 1 --to default", 1, "0 moved\n", "in that queue already");
    expect(ids_of("--queue default --state deferred"), 0, "1\n");
    expect(ids_of("--queue default --state due"), 0, "2\n");
    expect(ids_of("--queue default --state scheduled"), 0, "3\n");
    expect("rowq delete --quiet 3", 0, ""); // a drain would wait for it
    EXPECT_EQ(run(work("--drain --workers 2 --exec cat")).out, "ba");
}

TEST_P(JobActionsEverywhere, init_adds_the_kind_column) {
    session().run("ALTER TABLE rowq_jobs DROP COLUMN kind");
    expect("rowq push x && rowq stats >/dev/null", 0, "1\n");
    expect("rowq push x --kind mail", 2, "", "ADD COLUMN kind");
    expect("rowq init --quiet --claim " + strategy_option(), 0, "");
    expect("rowq push x --kind mail", 0, "2\n");
    EXPECT_EQ(session().one("SELECT kind FROM rowq_jobs WHERE id = 2"), "mail");
    session().run("ALTER TABLE rowq_jobs RENAME COLUMN kind TO job_class");
    expect("rowq adopt rowq_jobs | grep ^kind", 0, "kind = \"job_class\"\n");
}

}} // namespace rowq::test
