// Command-line options shared by the benchmarks.
#pragma once

#include <chrono>
#include <cstddef>
#include <optional>
#include <string>
#include <vector>

namespace rowq::bench {

struct Options {
    std::string only = {}; // selects cases by name prefix
    std::vector<std::size_t> workers;
    long long rows = 0; // 0: the case's default
    int rounds = 3;
    std::chrono::duration<double> duration{2}; // of one measurement; --seconds
    bool headline_only = false;                // --compare headline
    std::string plot = {};                     // path of the SVG file to write; empty for no plot
};

// Applies the arguments to the defaults in `options`. Returns nullopt if they are invalid.
[[nodiscard]] std::optional<Options> read_options(
    const std::vector<std::string>& arguments, Options options);

} // namespace rowq::bench
