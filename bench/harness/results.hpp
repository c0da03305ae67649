// Benchmark results and their formatting as tables and plots.
#pragma once

#include "harness/consumers.hpp"

#include <cstddef>
#include <map>
#include <string>
#include <vector>

namespace rowq::bench {

struct Series {
    Consumer consumer;
    // Each round's result, keyed by worker count. Has one key if `consumer` ignores the worker count.
    std::map<std::size_t, std::vector<Throughput>> samples = {};

    [[nodiscard]] std::vector<double> rates(std::size_t workers) const; // jobs/s in each round
    [[nodiscard]] CpuTime cpu_per_job(std::size_t workers) const;       // median CPU time per job
};

// The results of all consumers for one database and claim strategy. rowq comes first.
struct CaseResults {
    std::string name;
    std::vector<Series> series = {};

    // Divides rowq's rate by that of `other` in each round, so that a slow round cancels out.
    [[nodiscard]] std::vector<double> ratios(const Series& other, std::size_t workers) const;
};

[[nodiscard]] double quantile(std::vector<double> values, double fraction);
[[nodiscard]] double median(std::vector<double> values);

// Formats the median and range, for example "1.25 (1.10 to 1.30)".
[[nodiscard]] std::string median_and_range(std::vector<double> values, int digits);

// Returns a Markdown table of the results, aligned to be readable as plain text.
[[nodiscard]] std::string throughput_table(
    const CaseResults& results, const std::vector<std::size_t>& workers);

// Returns whether headline_table() needs this consumer's results.
[[nodiscard]] bool in_headline(const Consumer& consumer);

// Returns a table of the main ratios, omitting unmeasured cases.
[[nodiscard]] std::string headline_table(
    const std::vector<CaseResults>& cases, const std::vector<std::size_t>& workers);

// Returns an SVG plot of median throughput against worker count.
[[nodiscard]] std::string throughput_plot(
    const std::vector<CaseResults>& cases, const std::vector<std::size_t>& workers);

} // namespace rowq::bench
