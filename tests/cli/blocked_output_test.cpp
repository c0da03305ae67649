// SIGTERM stops a process gracefully although nobody reads its output.
#include "cli/program_fixture.hpp"
#include "core/foundation/platform/descriptor.hpp"

#include <fcntl.h>
#include <sys/wait.h>

namespace rowq::test { namespace {

class BlockedOutput : public CliTest {
protected:
    // Enqueues a job, and creates the pipe `full`, which has no room for another byte.
    void SetUp() override {
        CliTest::SetUp();
        if (IsSkipped() || HasFatalFailure()) return;
        ASSERT_EQ(run("rowq push x && mkfifo full").status, 0);
        pipe_ =
            platform::Descriptor(open((folder / "full").c_str(), O_RDWR | O_NONBLOCK | O_CLOEXEC));
        const std::string page(4'096, '\n');
        while (::write(pipe_.get(), page.data(), page.size()) > 0) {
        }
    }

    // Until the process has a handler, SIGTERM simply kills it.
    [[nodiscard]] static bool handles_sigterm(const Program& program) {
        std::ifstream status("/proc/" + std::to_string(program.pid()) + "/status");
        std::string line;
        if (!std::getline(status, line) || !line.ends_with("rowq")) return false;
        while (std::getline(status, line)) {
            if (line.starts_with("SigCgt:"))
                return (std::stoull(line.substr(7), nullptr, 16) & (1U << (SIGTERM - 1))) != 0;
        }
        return false;
    }

    static void expect_graceful_stop(Program& program, int status = 0) {
        ASSERT_TRUE(eventually([&] { return handles_sigterm(program); }));
        program.signal(SIGTERM);
        ASSERT_TRUE(eventually([&] {
            siginfo_t ended{};
            waitid(P_PID, static_cast<id_t>(program.pid()), &ended, WEXITED | WNOHANG | WNOWAIT);
            return ended.si_pid != 0;
        }));
        EXPECT_EQ(program.wait().status, status);
    }

    // The pipe has room for the line that the worker logs at its start, and the job fills it again.
    void expect_stop_during_job(
        const std::string& command, const std::string& options, int jobs_left) {
        std::string page(4'096, '\n');
        ASSERT_GT(::read(pipe_.get(), page.data(), page.size()), 0);
        const std::string fill = "dd if=/dev/zero of=full bs=1 oflag=nonblock 2>/dev/null; ";
        const auto worker = start("exec " + work("--exec '" + fill + command + "' " + options));
        ASSERT_TRUE(eventually_says("ran", 1));
        expect_graceful_stop(*worker);
        EXPECT_EQ(session().number("SELECT count(*) FROM rowq_jobs"), jobs_left);
        EXPECT_EQ(session().number("SELECT count(locked_until) FROM rowq_jobs"), 0);
    }

private:
    platform::Descriptor pipe_;
};
ROWQ_CASES(BlockedOutput, cases_where([](const Case& c) {
               return c.server == Server::sqlite && c.strategy == ClaimStrategy::lease;
           }));

TEST_P(BlockedOutput, log_at_startup) {
    expect_graceful_stop(*start("exec " + work("-v --exec true 2>full")));
}

TEST_P(BlockedOutput, log_of_a_failure) { expect_stop_during_job("echo >ran; false", "2>full", 1); }

TEST_P(BlockedOutput, standard_error_of_a_command) {
    expect_stop_during_job("echo >ran; seq 50000 >&2", "--grace 1h 2>full", 0);
}

TEST_P(BlockedOutput, json_log_of_a_command) {
    expect_stop_during_job("echo >ran; printf a >&2", "--log-format json 2>full", 0);
}

TEST_P(BlockedOutput, standard_output_of_a_command) {
    expect_stop_during_job("echo >ran; yes", "--grace 0s &>full", 1);
}

TEST_P(BlockedOutput, standard_output_of_a_command_that_has_ended) {
    expect_stop_during_job("cat; echo >ran", "--grace 1h >full", 1);
}

TEST_P(BlockedOutput, json_events) {
    const auto worker = start("exec " + work("--json --exec true >full 2>log"));
    ASSERT_TRUE(eventually(
        [&] { return session().number("SELECT count(locked_until) FROM rowq_jobs") == 1; }));
    expect_graceful_stop(*worker);
    EXPECT_EQ(session().number("SELECT count(locked_until) FROM rowq_jobs"), 0);
}

TEST_P(BlockedOutput, dashboard) {
    expect_graceful_stop(
        *start("ROWQ_UI_TOKEN=0123456789abcdef exec rowq ui --listen 127.0.0.1:0 &>full"));
}

TEST_P(BlockedOutput, bench) {
    const auto bench =
        start("exec rowq bench --quiet --json --claim lease --jobs 1 --duration 100ms >full");
    // A signal before the report would leave nothing to print.
    const bool blocked = eventually([&] {
        std::string function;
        std::ifstream("/proc/" + std::to_string(bench->pid()) + "/wchan") >> function;
        return function.find("pipe_w") != std::string::npos;
    });
    if (!blocked) GTEST_SKIP() << "the kernel does not show where a process waits";
    expect_graceful_stop(*bench, 128 + SIGTERM);
}

}} // namespace rowq::test
