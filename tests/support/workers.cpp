// Starting and ending worker processes.
#include "support/workers.hpp"

#include <sys/wait.h>

#include <fstream>

namespace rowq::test {

bool Worker::ends_well() {
    while (child_.line()) { // until it closes its output
    }
    const int status = child_.wait();
    return WIFEXITED(status) && WEXITSTATUS(status) == 0;
}

bool Worker::has_ended() const {
    siginfo_t ended{};
    waitid(P_PID, static_cast<id_t>(pid_), &ended, WEXITED | WNOHANG | WNOWAIT);
    return ended.si_pid != 0;
}

std::int64_t Worker::kill() {
    const auto at = monotonic_ns();
    child_.signal(SIGKILL);
    child_.wait();
    return at;
}

std::unique_ptr<Worker> FaultTest::launch(const WorkerArguments& arguments) {
    std::vector<std::string> words{
        "url=" + database().url(), "claim=" + std::string(identifier_of(strategy())),
        "history=" + history_file()};
    for (const auto& [name, value] : arguments) words.push_back(name + "=" + value);
    return std::make_unique<Worker>(words);
}

std::unique_ptr<Worker> FaultTest::start(const WorkerArguments& arguments) {
    auto worker = launch(arguments);
    EXPECT_TRUE(worker->opened()) << "a worker did not start";
    return worker;
}

History FaultTest::history() const {
    History history = History::read(history_file());
    for (const auto& [pid, at] : deaths_) history.killed(pid, at);
    return history;
}

void FaultTest::open_gate() const { std::ofstream(gate_file()) << "open"; }

void FaultTest::open_gate(const std::string& row) const {
    std::ofstream(gate_file() + "." + row) << "open";
}

} // namespace rowq::test
