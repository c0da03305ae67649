// Tests processes that exit while their static broker is running.
#include "support/child.hpp"
#include "support/matrix.hpp"

#include <cstdlib>
#include <string>
#include <vector>

namespace rowq::test { namespace {

bool has_ended(const Child& child) {
    siginfo_t info{};
    ::waitid(P_PID, static_cast<id_t>(child.pid()), &info, WEXITED | WNOHANG | WNOWAIT);
    return info.si_pid != 0;
}

class Exits : public QueueTest {
protected:
    // Returns what the jobs have committed. MySQL is reached over TCP, where it uses TLS.
    std::vector<std::string> ledger_after(const std::string& how) {
        session().run("CREATE TABLE ledger (job VARCHAR(20))");
        std::string url = database().url();
        if (GetParam().server == Server::mysql) url = url.substr(0, url.find('?'));
        ::setenv("ROWQ_DB", url.c_str(), 1);
        Child child("static_broker", {how});
        ::unsetenv("ROWQ_DB");
        ::unsetenv("ROWQ_BEFORE_MAIN");
        EXPECT_EQ(child.line(), std::nullopt);
        EXPECT_TRUE(eventually([&] { return has_ended(child); }));
        child.signal(SIGKILL);
        EXPECT_EQ(child.wait(), 0);
        return session().column("SELECT job FROM ledger ORDER BY job");
    }

    const std::vector<std::string> all_jobs{"after main", "at exit", "in main"};
};

ROWQ_CASES(Exits, cases_of(ClaimStrategy::lease));

TEST_P(Exits, by_returning_from_main_let_running_jobs_finish) {
    EXPECT_EQ(ledger_after("return"), all_jobs);
}

TEST_P(Exits, of_a_process_whose_broker_started_before_main_let_running_jobs_finish) {
    ::setenv("ROWQ_BEFORE_MAIN", "1", 1);
    EXPECT_EQ(ledger_after("exit"), all_jobs);
}

TEST_P(Exits, in_a_handler_do_not_wait_for_that_handler) {
    EXPECT_EQ(ledger_after("exit-in-handler"), (std::vector<std::string>{"after main", "in main"}));
}

}} // namespace rowq::test
