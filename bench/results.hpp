// Benchmark results and their formatting as tables and plots.
#pragma once

#include "ways.hpp"

#include <cstddef>
#include <map>
#include <string>
#include <vector>

namespace rowq::bench {

struct Measured {
    Way way;
    // Each round's result, keyed by worker count. Has one key if `way` ignores the worker count.
    std::map<std::size_t, std::vector<Speed>> speeds = {};

    [[nodiscard]] std::vector<double> rates(std::size_t workers) const; // jobs/s in each round
    [[nodiscard]] Processor a_row(std::size_t workers) const;           // median CPU time per job
};

// The results of all consumers for one database and claim strategy. rowq comes first.
struct Queue {
    std::string name;
    std::vector<Measured> ways = {};

    // Divides rowq's rate by that of `other` in each round, so that a slow round cancels out.
    [[nodiscard]] std::vector<double> ratios(const Measured& other, std::size_t workers) const;
};

[[nodiscard]] double median(std::vector<double> values);

// Formats the median and range, for example "1.25 (1.10 to 1.30)".
[[nodiscard]] std::string shown(std::vector<double> values, int digits);

// Returns a Markdown table of the results, aligned to be readable as plain text.
[[nodiscard]] std::string table_of(const Queue& queue, const std::vector<std::size_t>& workers);

// Returns a table that compares ratios with their targets, omitting unmeasured cases.
[[nodiscard]] std::string targets_of(
    const std::vector<Queue>& queues, const std::vector<std::size_t>& workers);

// Returns an SVG plot of median throughput against worker count.
[[nodiscard]] std::string plot_of(
    const std::vector<Queue>& queues, const std::vector<std::size_t>& workers);

} // namespace rowq::bench
