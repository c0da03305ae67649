// The benchmarked consumers. Each is rowq, a baseline loop or a peer library, on one database
// with one claim strategy.
#pragma once

#include "harness/cpu_time.hpp"
#include "harness/stopwatch.hpp"
#include "support/job_table.hpp"

#include <rowq/observer.hpp>

#include <atomic>
#include <cstddef>
#include <iostream>
#include <memory>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

namespace rowq::bench {

struct Consumer {
    test::Server server;
    test::ClaimStrategy strategy;
    std::string_view name;
    bool uses_workers; // false if `run` ignores the worker count
    void (*run)(const std::string& url, std::size_t workers, Stopwatch& watch);

    [[nodiscard]] bool is_baseline() const noexcept { return name.starts_with("baseline"); }
    [[nodiscard]] bool is_peer() const noexcept { return name != "rowq" && !is_baseline(); }
};

// Counts error events, which invalidate a measurement. Logs nothing.
class ErrorCounter final : public Observer {
public:
    void on(const Event& event) noexcept override {
        if (event.type == Event::Type::error && ++count_ <= max_printed)
            std::cerr << "broker error: " << event.error->what() << '\n';
    }
    void require_none() const {
        if (count_ > 0)
            throw std::runtime_error(
                "the measurement is invalid because the broker reported errors");
    }

private:
    static constexpr int max_printed = 10;
    std::atomic<int> count_{0};
};

// Returns the connection URL, with synchronous=off on SQLite unless ROWQ_FSYNC=on.
[[nodiscard]] std::string url_of(const test::TestDatabase& database);

// Returns the name of a case, for example "postgresql/row_lock".
[[nodiscard]] std::string case_name(test::Server server, test::ClaimStrategy strategy);

// Returns all consumers grouped by database and claim strategy: rowq, baselines, then peers.
[[nodiscard]] std::vector<Consumer> all_consumers();

// Returns the default table size. The size affects query plans and claim speed.
[[nodiscard]] long long default_rows(test::Server server, test::ClaimStrategy strategy) noexcept;

// Describes each database's version and durability setting.
[[nodiscard]] std::string database_settings();

struct Throughput {
    double jobs_per_second = 0;
    CpuTime cpu_per_job; // CPU time per job
};

// Measures `consumer` on a database whose job table is already filled.
[[nodiscard]] Throughput measure_throughput(
    test::TestDatabase& database, const Consumer& consumer, std::size_t workers,
    const Stopwatch::Settings& settings);

// Updates the planner statistics of the job table, and vacuums it on PostgreSQL.
void analyze(test::TestDatabase& database);

// Creates a database whose job table holds `jobs` due jobs.
[[nodiscard]] std::unique_ptr<test::TestDatabase> database_with_jobs(
    test::Server server, long long jobs);

} // namespace rowq::bench
