// One row of a workload's report: a figure, its reference, their ratio and the target for it.
#pragma once

#include "harness/results.hpp"

#include <fmt/format.h>

#include <string>
#include <string_view>
#include <vector>

namespace rowq::bench {

// A bound on the median ratio. Set at most one member.
struct Target {
    double at_least = 0;
    double at_most = 0;
};

class Comparison {
public:
    static void print_header() {
        fmt::print(
            layout, "case", "figure", "rowq", "compared with", "its figure", "ratio", "target");
        fmt::print(layout, "---", "---", "---:", "---", "---:", "---:", "---");
    }

    void add_round(double value, double reference) {
        values_.push_back(value);
        references_.push_back(reference);
        ratios_.push_back(value / reference);
    }

    // Prints nothing if there were no rounds.
    void print(
        std::string_view name, std::string_view figure, std::string_view compared_with,
        Target target = {}) const {
        if (ratios_.empty()) return;
        const double ratio = median(ratios_);
        std::string result;
        if (target.at_least > 0)
            result = fmt::format(
                ">= {:g}: {}", target.at_least, ratio >= target.at_least ? "met" : "missed");
        if (target.at_most > 0)
            result = fmt::format(
                "<= {:g}: {}", target.at_most, ratio <= target.at_most ? "met" : "missed");
        fmt::print(
            layout, name, figure, rounded(median(values_)), compared_with,
            rounded(median(references_)), median_and_range(ratios_, 2), result);
    }

private:
    static constexpr const char* layout =
        "| {:<19} | {:<25} | {:>6} | {:<17} | {:>10} | {:>19} | {:<15} |\n";

    static std::string rounded(double value) {
        return fmt::format("{:.{}f}", value, value < 100 ? 1 : 0);
    }

    std::vector<double> values_, references_, ratios_;
};

} // namespace rowq::bench
