// Tests the input, signals and file descriptors of --exec commands, even if the worker dies.
#include "cli/program_fixture.hpp"
#include "core/foundation/platform/system.hpp"
#include "support/paths.hpp"

#include <algorithm>
#include <bitset>
#include <cerrno>
#include <filesystem>

namespace rowq::test { namespace {

class Commands : public CliTest {
protected:
    static constexpr const char* push_3_mb =
        "head -c 3000000 /dev/zero | tr '\\0' x | rowq push --quiet";

    // Returns a command prefix that makes a system call fail with `error`. `what` is
    // described in processes/refusing_kernel.cpp.
    [[nodiscard]] static std::string refused(const std::string& what, int error) {
        return helper_program("refusing_kernel") + " " + what + " " + std::to_string(error) + " ";
    }

    // Returns the pid of the worker's helper process (its child named rowq), or 0 until it sleeps.
    [[nodiscard]] static pid_t watchdog_of(const Program& worker) {
        const std::string sign = "(rowq) S " + std::to_string(worker.pid()) + " ";
        for (const auto& process : std::filesystem::directory_iterator("/proc")) {
            std::ifstream file(process.path() / "stat");
            std::string text;
            std::getline(file, text);
            if (text.find(sign) != std::string::npos) return static_cast<pid_t>(std::stol(text));
        }
        return 0;
    }
    static void kill_watchdog_of(const Program& worker) {
        pid_t watchdog = 0;
        ASSERT_TRUE(eventually([&] { return (watchdog = watchdog_of(worker)) > 0; }));
        EXPECT_EQ(kill(watchdog, SIGKILL), 0);
    }
};

using KilledWorkers = Commands;

ROWQ_CASES(Commands, each_strategy());
// With row locks, a dead worker's jobs can be claimed again immediately.
ROWQ_CASES(KilledWorkers, cases_of(ClaimStrategy::row_lock));

// The command uses setsid to outlive the worker, and reads the rest of its input after the kill.
TEST_P(Commands, have_their_whole_payload_though_their_worker_was_killed) {
    static_cast<void>(run(push_3_mb));
    const auto worker = start(
        "exec " +
        work("--exec 'setsid -w sh -c \"dd bs=1 count=1 of=begun 2>dd.log; until [ -e killed ]; do "
             "sleep 0.01; done; wc -c >>seen\"'"));
    ASSERT_TRUE(eventually_says("begun", 1));
    worker->signal(SIGSTOP);
    worker->signal(SIGKILL);
    EXPECT_EQ(worker->wait().status, 128 + SIGKILL);
    std::ofstream(folder / "killed") << "killed";
    ASSERT_TRUE(eventually_says("seen", 1));
    EXPECT_EQ(lines("seen"), std::vector<std::string>{"2999999"});
}

TEST_P(KilledWorkers, never_truncate_a_commands_payload) {
    for (int row = 0; row < 4; ++row) static_cast<void>(run(push_3_mb));
    for (std::size_t kills = 0; kills < 12; ++kills) {
        const auto worker = start(
            "exec " +
            work(
                "--workers 4 --backoff 0s..0s --max-attempts unlimited --exec 'n=$(wc -c); echo $n >>seen; exit 75'"));
        ASSERT_TRUE(eventually_says("seen", lines("seen").size() + 3));
        worker->signal(SIGSTOP);
        worker->signal(SIGKILL);
        EXPECT_EQ(worker->wait().status, 128 + SIGKILL);
    }
    for (const auto& line : lines("seen")) EXPECT_EQ(line, "3000000");
}

TEST_P(Commands, read_a_file_that_they_cannot_change) {
    static_cast<void>(run("rowq push --quiet one; rowq push --quiet --queue empty ''"));
    const std::string command =
        "cat; echo; cat /dev/stdin; echo; if echo no 2>/dev/null >&0; then echo written; fi";
    const std::string to_file = "--drain --exec 'exec >>seen; " + command + "' ";
    EXPECT_EQ(run(work(to_file)).status, 0);
    EXPECT_EQ(run(work(to_file + "--queue empty")).status, 0);
    EXPECT_EQ(lines("seen"), (std::vector<std::string>{"one", "one", "", ""}));
}

TEST_P(Commands, get_their_payload_without_memfd) {
    static_cast<void>(run(push_3_mb));
    const auto ended =
        run("mkdir tmp; TMPDIR=$PWD/tmp " + refused("memory_files", ENOSYS) +
            work("--drain --exec 'wc -c >>seen; readlink /proc/self/fd/0 >>seen'"));
    EXPECT_EQ(ended.status, 0) << ended.err;
    ASSERT_EQ(lines("seen").size(), 2U);
    EXPECT_EQ(lines("seen")[0], "3000000");
    EXPECT_NE(lines("seen")[1].find("/tmp/rowq."), std::string::npos) << lines("seen")[1];
    EXPECT_EQ(run("ls tmp").out, "");
}

using CommandsOnEachDatabase = Commands;
ROWQ_CASES(CommandsOnEachDatabase, cases_of(ClaimStrategy::lease));

TEST_P(CommandsOnEachDatabase, receive_binary_payloads_unchanged) {
    if (GetParam().server == Server::postgres)
        session().run("ALTER TABLE rowq_jobs ALTER COLUMN payload TYPE bytea USING NULL");
    else if (GetParam().server != Server::sqlite)
        session().run("ALTER TABLE rowq_jobs MODIFY payload longblob");
    else
        for (const char* change : {"DROP payload", "ADD payload BLOB NOT NULL DEFAULT ''"})
            session().run(std::string("ALTER TABLE rowq_jobs ") + change);
    EXPECT_EQ(run("printf 'a\\000\\377' | rowq push --quiet").status, 0);
    EXPECT_EQ(
        session().column("SELECT length(payload) FROM rowq_jobs"), std::vector<std::string>{"3"});
    EXPECT_EQ(run(work("--drain --exec 'od -An -tx1 >>seen'")).status, 0);
    EXPECT_EQ(lines("seen"), std::vector<std::string>{" 61 00 ff"});
}

TEST_P(Commands, start_with_default_signal_handling) {
    static_cast<void>(run("rowq push --quiet x"));
    const auto ended = run(
        "env --ignore-signal=CHLD " + work("--drain --exec 'grep Sig /proc/self/status >>seen'"));
    EXPECT_EQ(ended.status, 0) << ended.err;
    for (const std::string& line : lines("seen")) {
        if (!line.starts_with("SigBlk:") && !line.starts_with("SigIgn:")) continue;
        const std::bitset<64> set(std::stoull(line.substr(line.find('\t')), nullptr, 16));
        for (const int signal : {SIGINT, SIGTERM, SIGPIPE, SIGXFSZ, SIGCHLD})
            EXPECT_FALSE(set.test(static_cast<std::size_t>(signal - 1))) << line;
    }
    EXPECT_GE(lines("seen").size(), 2U);
}

TEST_P(Commands, that_fail_to_start_spend_no_attempt) {
    static_cast<void>(run("rowq push --quiet x"));
    std::vector<std::pair<std::string, int>> wants{{"commands", EAGAIN}, {"commands", ENOMEM}};
    if (platform::is_linux_variant()) wants.emplace_back("memory_files", EMFILE);
    for (const auto& [what, error] : wants) {
        const std::string log = "log" + std::to_string(error);
        const auto worker = start(
            "exec " + refused(what, error) +
            work("--max-attempts 1 --dead-letter failed --exec 'echo >>seen' 2>" + log));
        ASSERT_TRUE(eventually_says(log, 4)); // the worker keeps retrying
        worker->signal(SIGTERM);
        EXPECT_EQ(worker->wait().status, 0);
        EXPECT_NE(lines(log)[1].find("keeps its attempt"), std::string::npos) << lines(log)[1];
    }
    EXPECT_EQ(run(work("--drain --exec 'echo $ROWQ_ATTEMPT >>seen'")).status, 0);
    EXPECT_EQ(lines("seen"), std::vector<std::string>{"1"});
}

TEST_P(Commands, are_not_started_after_the_helper_process_dies) {
    static_cast<void>(run("printf '1\\n2\\n' | rowq push --quiet --lines"));
    const auto busy = start(
        "exec " +
        work("--exec 'echo $ROWQ_ID >>seen; until [ -e go ]; do sleep 0.01; done' 2>busy"));
    const auto idle = start("exec " + work("--queue none --exec true 2>idle"));
    ASSERT_TRUE(eventually_says("seen", 1));
    kill_watchdog_of(*busy);
    ASSERT_TRUE(eventually_says("busy", 1)); // while the command still runs
    std::ofstream(folder / "go") << "go";
    EXPECT_EQ(busy->wait().status, 1);
    EXPECT_EQ(lines("seen").size(), 1U);
    EXPECT_EQ(session().column("SELECT attempt FROM rowq_jobs"), std::vector<std::string>{"1"});
    kill_watchdog_of(*idle);
    ASSERT_TRUE(eventually_says("idle", 1));
    EXPECT_EQ(idle->wait().status, 1);
}

TEST_P(Commands, inherit_no_file_of_their_worker) {
    static_cast<void>(run("rowq push --quiet x"));
    const std::string command = "'cd /proc/$$/fd; echo * >>$OLDPWD/seen'";
    EXPECT_EQ(run("sh -c " + command).status, 0); // baseline without rowq
    EXPECT_EQ(run(work("--drain --exec " + command)).status, 0);
    ASSERT_EQ(lines("seen").size(), 2U);
    EXPECT_EQ(lines("seen")[0], lines("seen")[1]);
}

TEST_P(Commands, may_clean_up_after_their_shell_has_ended) {
    std::ofstream(folder / "job") << "trap 'sleep 0.2; echo cleaned >>seen; exit' TERM\n"
                                     "echo began >>seen; sleep 600 & wait\n";
    static_cast<void>(run("rowq push --quiet x"));
    const auto worker = start("exec " + work("--grace 10ms --exec 'sh job; true'"));
    ASSERT_TRUE(eventually_says("seen", 1));
    worker->signal(SIGTERM);
    EXPECT_EQ(worker->wait().status, 0);
    EXPECT_EQ(lines("seen"), (std::vector<std::string>{"began", "cleaned"}));
}

TEST_P(Commands, run_on_an_old_kernel) {
    static_cast<void>(run("rowq push --quiet x"));
    const auto ended =
        run(refused("newer_calls", ENOSYS) +
            work("--drain --max-attempts 1 --exec 'cat >>seen; echo >>seen'"));
    EXPECT_EQ(ended.status, 0) << ended.err;
    EXPECT_EQ(lines("seen"), std::vector<std::string>{"x"}) << ended.err;
}

}} // namespace rowq::test
