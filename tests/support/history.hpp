// Everything that worker processes did with rows, in one file that outlives them, and what must be true of it.
#pragma once

#include "support/runs.hpp"

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace rowq::test {

// Written by any number of processes at once: each line is one write to a file opened for appending.
class HistoryWriter {
public:
    explicit HistoryWriter(const std::string& path);
    ~HistoryWriter();
    HistoryWriter(const HistoryWriter&) = delete;
    HistoryWriter& operator=(const HistoryWriter&) = delete;

    // what: "start", "end", "settled", "lost", "error", "released". row: the id, or "-". rest: outcome or error text.
    // "pushed": a row that others can see; rest: its group or key, and its priority.
    void line(std::string_view what, std::string_view row, int attempt, std::string_view rest = "");

private:
    int file_ = -1;
};

// Nanoseconds that all processes of a host agree on.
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
    // What the file holds now; a line that is still being written is left out.
    static History read(const std::string& path);
    static History parse(const std::string& text);

    // The process died, so runs that it had begun ended then. Taken just before the signal.
    void killed(int pid, std::int64_t at) { deaths_[pid] = at; }

    // The process stood still past its leases, and may not have known of it before `until`. What it ran and could not settle had the row
    // only until `from`, if at all.
    void stopped(int pid, std::int64_t from, std::int64_t until) {
        stops_.push_back({pid, from, until});
    }

    [[nodiscard]] std::vector<HistoryLine> all(std::string_view what) const;
    [[nodiscard]] std::vector<HistoryLine> all(std::string_view what, std::string_view row) const;
    [[nodiscard]] std::size_t count(std::string_view what) const { return all(what).size(); }
    // Rows in work of this process now.
    [[nodiscard]] std::size_t running(int pid) const;

    // Everything that breaks a promise, one a line; empty if nothing does. For every row of 1..rows: it ran; no two runs overlap; it was
    // finished exactly once and never ran afterwards; a run that did not end belongs to a process that died.
    [[nodiscard]] std::string problems(long long rows) const;

    // The same for rows that were told as pushed: of a group or key, no run overlaps another, and, where order is kept, none passes over a
    // row that stands before its own.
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
