// A log of what worker processes did with each job, and checks of rowq's guarantees against it.
#pragma once

#include "support/runs.hpp"

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace rowq::test {

// Safe for concurrent processes: each line is a single write to a file opened with O_APPEND.
class HistoryWriter {
public:
    explicit HistoryWriter(const std::string& path);
    ~HistoryWriter();
    HistoryWriter(const HistoryWriter&) = delete;
    HistoryWriter& operator=(const HistoryWriter&) = delete;

    // `what` is "start", "end", "settled", "lost", "error", "released", "unknown" (a commit's
    // reply was lost) or "pushed" (the insert is committed). `row` is the job id or "-". `rest` is
    // the outcome or error text; for "pushed", the FIFO group or key followed by the priority.
    void line(std::string_view what, std::string_view row, int attempt, std::string_view rest = "");

private:
    int file_ = -1;
};

// Monotonic time in nanoseconds, comparable between the processes of a host.
[[nodiscard]] std::int64_t monotonic_ns();

struct HistoryLine {
    std::string what;
    int pid = 0;
    std::int64_t at = 0;
    std::string row;
    int attempt = 0;
    std::string rest;
};

class History {
public:
    // Reads the file from a byte offset, skipping incomplete lines.
    static History read(const std::string& path, std::uintmax_t offset = 0);
    static History parse(const std::string& text);

    // Records a process's death, which ends its runs. Take `at` just before sending the signal.
    void killed(int pid, std::int64_t at) { deaths_[pid] = at; }

    // Records that a process was suspended past its leases and may not have noticed before `until`.
    // Runs that it failed to settle count as owning their jobs only before `from`.
    void stopped(int pid, std::int64_t from, std::int64_t until) {
        stops_.push_back({pid, from, until});
    }

    // Like stopped() for every process: a failover may have taken their locks and leases.
    void outage(std::int64_t from, std::int64_t until);

    [[nodiscard]] std::vector<HistoryLine> all(std::string_view what) const;
    [[nodiscard]] std::vector<HistoryLine> all(std::string_view what, std::string_view row) const;
    [[nodiscard]] std::size_t count(std::string_view what) const { return all(what).size(); }
    // Returns the number of jobs that the process is running.
    [[nodiscard]] std::size_t running(int pid) const;
    // Returns the number of runs that have no confirmed outcome.
    [[nodiscard]] std::size_t unsettled_runs() const;

    // Returns one line per violation. Each job in 1..rows must have run, have no overlapping runs,
    // be finished exactly once and never run afterwards. Only a dead process may leave a run
    // incomplete.
    [[nodiscard]] std::string problems(long long rows) const;

    // Like problems(), for jobs logged as "pushed". Runs of one FIFO group or key must not overlap
    // and, if `ordered`, must not overtake an earlier job.
    [[nodiscard]] std::string group_problems(bool ordered) const;

private:
    struct Stop {
        int pid = 0;
        std::int64_t from = 0;
        std::int64_t until = 0;
    };
    [[nodiscard]] std::vector<Run> runs(const std::vector<HistoryLine>& lines) const;
    [[nodiscard]] std::map<std::string, std::vector<Run>> runs_by_group() const;
    [[nodiscard]] std::string row_problems(
        const std::string& row, const std::vector<HistoryLine>& lines) const;

    std::vector<HistoryLine> lines_;
    std::map<int, std::int64_t> deaths_;
    std::vector<Stop> stops_;
};

} // namespace rowq::test
