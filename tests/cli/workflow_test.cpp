// Results, dependencies and steps of commands and endpoints.
#include "cli/program_fixture.hpp"
#include "dashboard/http/server.hpp"

#include <nlohmann/json.hpp>

namespace rowq::test { namespace {

class ScriptWorkflows : public CliTest {
protected:
    using Lines = std::vector<std::string>;

    // Each payload is a script. A job is dead after one failure, unless `options` say otherwise.
    [[nodiscard]] auto start_script_worker(const std::string& options = "--max-attempts 1") const {
        return start("exec " + work(options + R"sh( -v --exec 'eval "$(cat)"' >>out 2>>log)sh"));
    }
    // Returns standard output, followed by standard error.
    std::string expect_exit(int status, const std::string& command_line) const {
        const auto ended = run(command_line);
        EXPECT_EQ(ended.status, status) << command_line << '\n' << ended.err;
        return ended.out + ended.err;
    }
    void expect_exit(int status, const std::string& command_line, const std::string& words) const {
        EXPECT_PRED_FORMAT2(testing::IsSubstring, words, expect_exit(status, command_line));
    }
    [[nodiscard]] std::string pushed(const std::string& arguments) const {
        const auto line = expect_exit(0, "rowq push " + arguments);
        return line.substr(0, line.find('\n'));
    }

    const std::string push_and_wait = "rowq push --wait --timeout 60s ";
    const std::string await_result = "rowq result --timeout 60s ";
};

ROWQ_CASES(ScriptWorkflows, cross_section());

TEST_P(ScriptWorkflows, retry_ends_a_sleep_but_no_other_wait) {
    const auto id = pushed(
        "--result 'rowq job sleep one 1d; rowq job sleep two 1d; rowq job wait-for-event go'");
    const auto worker = start_script_worker();
    const auto comes_to = [&](const std::string& words) {
        return eventually(
            [&] { return run("rowq explain " + id).out.find(words) != std::string::npos; });
    };
    ASSERT_TRUE(comes_to("in its step one"));
    expect_exit(0, "rowq retry --all", "0 retried");
    expect_exit(0, "rowq retry --dry-run " + id, "1 ");
    EXPECT_TRUE(comes_to("in its step one"));
    expect_exit(0, "rowq retry " + id, "1 retried");
    ASSERT_TRUE(comes_to("in its step two"));
    expect_exit(0, "rowq retry " + id, "1 retried");
    ASSERT_TRUE(comes_to("event"));
    expect_exit(1, "rowq retry " + id, "must not run before its wait has ended");
    expect_exit(0, "rowq event go gone");
    EXPECT_EQ(expect_exit(0, await_result + id), "gone");
}

TEST_P(ScriptWorkflows, return_their_output_and_their_fate) {
    expect_exit(75, R"(rowq push --wait --timeout 1ms 'printf "a\0\377"')", "job 1 is pending");
    const auto plain = pushed("'echo plain'");
    const auto worker = start_script_worker();
    EXPECT_EQ(expect_exit(0, await_result + "1"), std::string("a\0\377", 3));
    expect_exit(0, "rowq result 1 --json", R"({"id":1,"state":"done","value_base64":"YQD/")");
    expect_exit(4, "rowq result " + plain);
    EXPECT_EQ(expect_exit(0, push_and_wait + "'(sleep 0.2; echo late) &'"), "late\n");
    EXPECT_EQ(expect_exit(0, push_and_wait + "'head -c 1048576 /dev/zero'").size(), 1U << 20U);
    expect_exit(65, push_and_wait + "'yes; sleep 600'", "1 MiB");
    expect_exit(7, push_and_wait + "'echo drop >$ROWQ_OUTCOME'");
    expect_exit(
        65, R"(printf 'printf a\nexit 3\necho c' | )" + push_and_wait + "--lines",
        "a\n\nc\nrowq: job");
    EXPECT_EQ(lines("out"), Lines{"plain"});
    for (const char* mistake : {"--after ''", "--job-group ''", "--run-anyway", "--timeout 1s"})
        expect_exit(2, std::string("rowq push x ") + mistake);
}

TEST_P(ScriptWorkflows, read_their_parents) {
    const auto good = pushed("--result 'printf a'"), bad = pushed("--keep-result 1h false");
    expect_exit(0, R"(printf 'printf b\nprintf c' | rowq push --lines --job-group g)");
    const auto join =
        pushed("--result --after " + good + " --after-job-group g 'rowq job parents --raw'");
    const auto worker = start_script_worker();
    expect_exit(65, push_and_wait + "--after " + bad + " 'echo >ran'");
    EXPECT_EQ(
        expect_exit(
            0, push_and_wait + "--run-anyway --after " + bad + " --after " + good +
                   " 'rowq job parents'"),
        "\na\n");
    expect_exit(75, "rowq result " + join);
    EXPECT_EQ(expect_exit(0, "rowq job-group close --quiet g && " + await_result + join), "abc");
    EXPECT_TRUE(lines("ran").empty());
}

TEST_P(ScriptWorkflows, may_print_too_much_as_members_but_their_callback_notices) {
    const auto member = pushed("--job-group g 'head -c 1300000 /dev/zero'");
    const auto worker = start_script_worker();
    expect_exit(0, "rowq job-group close g && " + push_and_wait + "--after-job-group g true");
    expect_exit(65, "rowq result " + member, "is done: its result was not kept");
    expect_exit(65, push_and_wait + "--after-job-group g 'rowq job parents'");
}

TEST_P(ScriptWorkflows, expire_in_a_queue_without_workers) {
    expect_exit(0, "rowq schedule add tick --every 1s --queue idle --expires 10ms ''");
    expect_exit(0, "rowq schedule run tick");
    const auto worker = start_script_worker();
    expect_exit(6, push_and_wait + "--queue idle --expires 10ms true", "is expired");
    expect_exit(0, "rowq explain 1", "has expired");
    expect_exit(0, "rowq redrive --state expired --limit 1", "1 moved");
}

TEST_P(ScriptWorkflows, resume_after_a_failure_waits_and_a_killed_worker) {
    std::ofstream(folder / "flow") << R"sh(
        export ROWQ_DB=nowhere: ROWQ_CONFIG=missing
        trap '' TERM
        printf 'a\nb\n' | rowq step --each both -- sh -c 'echo parallel >>ran'
        for n in 1 2; do rowq step --key $n loop printf '%s\0%s%s' $n '' '[-v]' | tr '\0' _; done
        rowq step flaky -- sh -c 'echo flaky >>ran; [ $(grep -c flaky ran) = 2 ] || exit 42' || exit
        rowq job progress 1/2 halfway || exit
        who=$(timeout 600 sh -c 'rowq job wait-for-event approved; echo $? >>statuses')
        rowq step slow -- sh -c 'echo slow >>ran'
        rowq job sleep nap 200ms; echo $? >>statuses
        rowq job wait-for-event never --timeout 200ms
        echo " $? $who $ROWQ_ATTEMPT"; echo end >>ran)sh";
    const auto job = pushed("--result <flow");
    const std::string options = "--max-attempts 2 --backoff 1ms..1ms";
    auto worker = start_script_worker(options);
    ASSERT_TRUE(eventually_logs("job 1 is waiting"));
    EXPECT_TRUE(eventually_logs("exit status 42"));
    worker->signal(SIGKILL);
    static_cast<void>(worker->wait());
    EXPECT_TRUE(lines("statuses").empty());

    expect_exit(0, "printf ada | rowq event approved - --json", R"("sent":true)");
    expect_exit(0, "rowq event approved eve", "sent before");
    worker = start_script_worker(options);
    EXPECT_EQ(expect_exit(0, await_result + job), "1_[-v]2_[-v] 75 ada 1\n");
    EXPECT_EQ(lines("ran"), (Lines{"parallel", "parallel", "flaky", "flaky", "slow", "end"}));
    EXPECT_EQ(run("sort -u statuses; grep -c 'snooze\\|failed' log").out, "0\n1\n");
}

TEST_P(ScriptWorkflows, await_jobs_and_end_at_a_call_that_fails) {
    const auto child = pushed("--job-group g --queue other 'echo child'");
    const auto job =
        pushed("--result 'rowq job wait-for-jobs " + child + " && rowq job wait-for-job-group g'");
    expect_exit(9, work("--exec sh --id " + job), "is waiting");
    expect_exit(0, work("--exec sh --id " + child) + " && rowq job-group close g");
    const auto worker = start_script_worker();
    EXPECT_EQ(expect_exit(0, await_result + job), "child\n");

    const auto expect_fatal = [&](const std::string& call, const std::string& words) {
        expect_exit(65, push_and_wait + "'" + call + "; echo >>went_on'", words);
    };
    expect_fatal("rowq job wait-for-jobs 999", "999");
    expect_fatal("rowq job sleep nap soon", "soon");
    expect_fatal("rowq step big -- yes", "the limit is 1048576");
    expect_fatal("rowq step outer -- rowq job sleep inner 1s", "one sequence");
    expect_fatal("rowq step a -- sleep 600 & rowq step b -- sleep 600", "--each");
    EXPECT_TRUE(lines("went_on").empty());

    expect_exit(2, "rowq step a -- true", "rowq work");
    expect_exit(65, push_and_wait + "'ROWQ_JOB_SECRET=guess rowq job parents'", "exit status 1");
    expect_exit(
        1, "env $(" + push_and_wait + "'env | grep -e _SOCKET= -e JOB_SECRET=') rowq job parents",
        "not running");
}

TEST_P(ScriptWorkflows, have_results_and_parents_in_batches_and_endpoints) {
    const auto batches = work("--batch 3 --drain --max-attempts 1 --with-parents --exec ");
    const auto first = pushed("--result a"), plain = pushed("b");
    const auto second = pushed("--result --after " + first + " c");
    expect_exit(0, batches + "cat");
    const auto line = nlohmann::json::parse(expect_exit(0, "rowq result " + second));
    EXPECT_EQ(line.at("parents").at(0).at("value"), expect_exit(0, "rowq result " + first));
    expect_exit(0, "rowq push --result x && " + batches + "'seq 2'", "2 lines for 1 jobs");
    expect_exit(0, "rowq push x && " + batches + "'rowq job sleep a 1s; true'", "with --batch");

    const http::Server server({}, [](const http::Request& request) {
        const auto body = nlohmann::json::parse(request.body);
        const auto size = std::stoul(body.at("payload").get<std::string>());
        return http::Response{.body = size > 0 ? std::string(size, '\xff') : request.body};
    });
    const auto worker = start(
        "exec env no_proxy='*' " +
        work("--with-parents --post http://" + server.endpoint().to_string()));
    EXPECT_EQ(expect_exit(0, push_and_wait + "1048576").size(), 1U << 20U);
    expect_exit(65, push_and_wait + "1048577", "1 MiB");
    expect_exit(0, push_and_wait + "0 --after " + pushed("--result 3"), R"("value_base64":"////")");
}

// Scripts as a user would write them. `./do NAME N` notes its name in "ran", and fails the first N times.
class ScriptSteps : public ScriptWorkflows {
protected:
    [[nodiscard]] auto start_job(
        const std::string& script, const std::string& options = "--max-attempts 3") const {
        std::ofstream(folder / "do")
            << "#!/bin/sh\necho $1 >>ran; [ $(grep -cx $1 ran) -gt ${2:-0} ] || exit 42\n";
        std::ofstream(folder / "flow") << script;
        expect_exit(0, "chmod +x do && rowq push --result <flow");
        return start_script_worker(options + " --backoff 1ms..1ms");
    }
    [[nodiscard]] std::string ran() const { return run("xargs <ran | tr -d '\\n'").out; }
    void expect_end(int status, const std::string& steps, const std::string& words = "") const {
        expect_exit(status, await_result + "1", words);
        EXPECT_EQ(ran(), steps);
    }
};
ROWQ_CASES(ScriptSteps, cases_of(ClaimStrategy::lease));

TEST_P(ScriptSteps, stop_at_a_cancel_or_a_timeout_although_they_trap_it) {
    const auto worker = start_job(
        R"sh(
        trap '' TERM
        rowq step a ./do a
        rowq step b rowq cancel 1 --timeout 0s
        trap 'rowq step c ./do c' TERM
        rowq step d sh -c './do d; sleep 600')sh",
        "--max-attempts 1 --timeout 10s");
    expect_end(6, "a");
    expect_exit(0, "rowq redrive 1");
    expect_end(65, "a d", "timed out");
}

TEST_P(ScriptSteps, replay_what_they_have_caught) {
    const auto worker = start_job(R"sh(
        why=$(rowq step charge sh -c './do charge 1 || { echo declined; exit 65; }') && exec rowq step ship ./do ship
        rowq step release ./do release$?$why
        child=$(rowq step push rowq push --result './do child 1 || exit 65')
        if rowq job wait-for-jobs $child; then rowq step ship ./do ship; else rowq step refund ./do refund; fi
        rowq step repair rowq redrive $child
        rowq job wait-for-jobs $child
        exit 65)sh");
    expect_end(65, "charge release65declined child refund child");
    expect_exit(0, "rowq show 1", "charge: failed, failed attempts: 1");
    expect_exit(0, "echo charge >ran; rowq redrive 1 --from-step charge", "charge, release");
    expect_end(0, "charge charge ship");
}

TEST_P(ScriptSteps, do_not_go_on_after_one_was_killed) {
    const auto worker = start_job(
        R"sh(rowq step killed sh -c './do killed 1 || kill $PPID' || rowq step after ./do after)sh");
    expect_end(0, "killed killed");
}

TEST_P(ScriptSteps, run_at_once_and_are_retried_one_by_one) {
    const auto worker = start_job(R"sh(
        meet='touch $0; until [ -e a -a -e b ]; do sleep 0.05; done; echo $0; [ $0 = b ] || ./do a 9'
        printf 'b\na\n' | rowq --json step --each all sh -c "$meet"
        echo $?)sh");
    expect_end(
        0, "a a a",
        R"({"name":"b","status":0,"output":"b\n"}
{"name":"a","status":42,"output":"a\n"}
65)");
}

TEST_P(ScriptSteps, declare_what_a_deploy_has_changed) {
    std::ofstream(folder / "release") << "rowq step fax ./do fax";
    const auto worker = start_job("set -e; . ./release; rowq job wait-for-event go");
    ASSERT_TRUE(eventually_logs("job 1 is waiting"));
    std::ofstream(folder / "release")
        << "rowq job removed fax; if rowq job added mail; then rowq step mail ./do mail; fi";
    expect_exit(0, "rowq event go");
    expect_end(0, "fax", "done");
    expect_exit(0, push_and_wait + "<flow");
    EXPECT_EQ(ran(), "fax mail");
}

TEST_P(ScriptSteps, take_a_span_in_the_past_for_zero) {
    const auto worker = start_job(R"sh(
        rowq job sleep until-due -5s || exit 1
        rowq job wait-for-event paid --timeout -5s
        rowq step status ./do $?)sh");
    expect_end(0, "75");
}

TEST_P(ScriptSteps, fail_if_a_guard_sees_their_work) {
    const auto worker = start_job(R"sh(
        [ ! -e ran ] || exit 0
        rowq step charge ./do charge
        rowq step ship ./do ship 1)sh");
    expect_end(65, "charge ship", "move the guard into a step");
}

TEST_P(ScriptSteps, race_and_consume_signals) {
    const auto worker = start_job(R"sh(
        rowq step first ./do $(rowq job wait-for-any verdict --event approved --event rejected)
        while verdict=$(rowq job wait-for-signal review); [ $verdict != ok ]; do rowq step --key $verdict mail ./do $verdict; done
        rowq job wait-for-event rejected)sh");
    ASSERT_TRUE(eventually_logs("job 1 is waiting"));
    expect_exit(0, "rowq event rejected; for v in x y ok; do rowq signal 1 review $v; done");
    expect_end(65, "rejected x y", "use a signal");
}

TEST_P(ScriptSteps, retry_and_notice_other_keys) {
    const auto worker = start_job(R"sh(
        set -e
        for n in 1 2 3 4 5 6; do rowq step --key $n flaky ./do $n 1; done
        rowq step --max-attempts 5 --backoff 1ms..50ms own ./do x 4
        rowq job wait-for-event paid --timeout 50ms
        for user in a b c d; do
            [ -e $user ] || rowq step --key $user mail sh -c "[ $user != c ] || ./do once 1 && touch $user"
        done)sh");
    expect_end(65, "1 1 2 2 3 3 4 4 5 5 6 6 x x x x x", "exit status 75");
    expect_exit(65, "rowq event paid && rowq redrive 1 && " + await_result + "1", "departs");
    expect_exit(0, "rowq redrive 1 --from-step 'mail[a]' && " + await_result + "1 && ls a b c d");
}

TEST_P(ScriptSteps, are_cancelled_with_their_children) {
    const auto worker = start_job(
        "rowq job wait-for-jobs $(rowq step push rowq push --job-group g --queue idle x)");
    ASSERT_TRUE(eventually_logs("job 1 is waiting"));
    expect_exit(0, "rowq cancel 1 --with-children", "2 cancelled");
    expect_exit(0, "rowq job-group close g && rowq job-group remove g 2 && rowq job-group wait g");
}

}} // namespace rowq::test
