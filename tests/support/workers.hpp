// The fixture of fault tests: worker processes on one database, and the history they write.
#pragma once

#include "support/child.hpp"
#include "support/history.hpp"
#include "support/matrix.hpp"

#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace rowq::test {

using WorkerArguments = std::vector<std::pair<std::string, std::string>>;

// A worker process (see tests/processes/worker.cpp). The destructor kills it.
class Worker {
public:
    explicit Worker(const std::vector<std::string>& words) : child_("worker", words) {
        pid_ = child_.pid();
    }
    [[nodiscard]] int pid() const noexcept { return pid_; }
    [[nodiscard]] bool opened() { return child_.line() == "opened"; }
    void signal(int number) const { child_.signal(number); }
    // Waits for the process to end and returns whether it exited with status 0.
    [[nodiscard]] bool ends_well();
    [[nodiscard]] bool has_ended() const;
    // Kills and reaps the process. Returns the time just before the signal.
    std::int64_t kill();

private:
    Child child_;
    int pid_ = -1;
};

class FaultTest : public QueueTest {
protected:
    // Starts a worker and waits until its subscription is open.
    [[nodiscard]] std::unique_ptr<Worker> start(const WorkerArguments& arguments);

    // As start(), without waiting until it runs.
    [[nodiscard]] std::unique_ptr<Worker> launch(const WorkerArguments& arguments);

    // Like add(), but also logs the job for History::group_problems().
    void push(const JobRow& row) {
        add(row);
        pushed(row.id, advisory() ? row.account.value() : row.queue, row.priority);
    }
    // Logs an already inserted job with its FIFO group or key.
    void pushed(long long id, const std::string& group, int priority = 0) {
        pushes_.line("pushed", std::to_string(id), 1, group + " " + std::to_string(priority));
    }

    void kill(Worker& worker) { deaths_.emplace_back(worker.pid(), worker.kill()); }
    // Records that a worker died without a call to kill().
    void died(const Worker& worker, std::int64_t at) { deaths_.emplace_back(worker.pid(), at); }

    [[nodiscard]] History history() const;
    [[nodiscard]] bool eventually_running(const Worker& worker, std::size_t rows) const {
        return eventually([&] { return history().running(worker.pid()) == rows; });
    }
    [[nodiscard]] bool eventually_empty(const std::string& condition = "1 = 1") {
        return eventually(3 * soon, [&] { return count(condition) == 0; });
    }

    // The path to pass as until=. Handlers block until open_gate() creates it.
    [[nodiscard]] std::string gate_file() const { return folder_ / "gate"; }
    void open_gate() const;
    void open_gate(const std::string& row) const; // unblocks only this job's handler

    [[nodiscard]] std::string history_file() const { return folder_ / "history"; }

private:
    TemporaryFolder folder_;
    HistoryWriter pushes_{history_file()};
    std::vector<std::pair<int, std::int64_t>> deaths_;
};

} // namespace rowq::test
