// Command-line options shared by the benchmarks.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

namespace rowq::bench {

struct Options {
    std::string only = {}; // selects cases by name prefix (by substring in workloads.cpp)
    std::vector<std::size_t> workers;
    long long rows = 0; // 0: usual_rows()
    int rounds = 3;
    std::string plot = {}; // path of the SVG file to write; empty for no plot
};

// Applies the arguments to the defaults in `options`. Returns nullopt if they are invalid.
[[nodiscard]] std::optional<Options> read_options(
    const std::vector<std::string>& words, Options options);

} // namespace rowq::bench
