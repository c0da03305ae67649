// What is measured: every way to work off a queue, rowq's and the bare loops that it is compared with.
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
    bool by_workers; // false: it is the same with any number of them
    void (*run)(const std::string& url, std::size_t workers, Stopwatch& watch);
};

// Counts the errors, which would mean that nothing worth it was measured; leaves the log empty.
class Errors final : public Observer {
public:
    void on(const Event& event) noexcept override {
        if (event.kind == Event::Kind::error) ++count;
    }
    std::atomic<int> count{0};
};

// The address as rowq and the loops should have it.
[[nodiscard]] std::string url_of(const test::TestDatabase& database);

// "postgresql/row_lock"
[[nodiscard]] std::string queue_of(test::Server server, test::ClaimStrategy strategy);

// By database and form; first rowq, last the loop that it has to keep up with.
[[nodiscard]] std::vector<Way> every_way();

// rowq, while the first own_rows of the same subscription are in work and stay so. Needs a connection for each on PostgreSQL.
inline constexpr int own_rows = 3'000;
[[nodiscard]] Way behind_own_rows(Way way) noexcept;

// How many rows a table has unless told otherwise: the plans and the speed of claims depend on it.
[[nodiscard]] long long usual_rows(test::Server server, test::ClaimStrategy strategy) noexcept;

// The databases' versions, and whether their commits wait for the disk.
[[nodiscard]] std::string settings();

struct Speed {
    double rows_a_second = 0;
    Processor a_row; // what one of them costs
};

// Runs it on a database that is ready for it.
[[nodiscard]] Speed speed_of(
    test::TestDatabase& database, const Way& way, std::size_t workers, long long rows);

} // namespace rowq::bench
