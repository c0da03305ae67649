// The benchmarked consumers. Each Way is rowq, a baseline loop or a peer library, on one database
// with one claim strategy.
#pragma once

#include "processor.hpp"
#include "stopwatch.hpp"
#include "support/job_table.hpp"

#include <rowq/observer.hpp>

#include <atomic>
#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

namespace rowq::bench {

struct Way {
    test::Server server;
    test::ClaimStrategy strategy;
    std::string_view name;
    bool by_workers; // false if `run` ignores the worker count
    void (*run)(const std::string& url, std::size_t workers, Stopwatch& watch);
};

// Counts error events, which invalidate a measurement. Logs nothing.
class Errors final : public Observer {
public:
    void on(const Event& event) noexcept override {
        if (event.kind == Event::Kind::error) ++count;
    }
    std::atomic<int> count{0};
};

// Returns the connection URL, with synchronous=off on SQLite unless ROWQ_FSYNC=on.
[[nodiscard]] std::string url_of(const test::TestDatabase& database);

// Returns the name of a case, for example "postgresql/row_lock".
[[nodiscard]] std::string queue_of(test::Server server, test::ClaimStrategy strategy);

// Returns all consumers grouped by database and claim strategy: rowq, baselines, then peers.
[[nodiscard]] std::vector<Way> every_way();

// behind_own_rows() returns a rowq consumer whose first `own_rows` jobs stay in flight for the
// whole run. On PostgreSQL, row locks and advisory locks would need a connection for each.
inline constexpr int own_rows = 3'000;
[[nodiscard]] Way behind_own_rows(Way way) noexcept;

// Returns the default table size. The size affects query plans and claim speed.
[[nodiscard]] long long usual_rows(test::Server server, test::ClaimStrategy strategy) noexcept;

// Describes each database's version and durability setting.
[[nodiscard]] std::string settings();

struct Speed {
    double rows_a_second = 0;
    Processor a_row; // CPU time per job
};

// Measures `way` on a database whose job table is already filled.
[[nodiscard]] Speed speed_of(
    test::TestDatabase& database, const Way& way, std::size_t workers, long long rows);

} // namespace rowq::bench
