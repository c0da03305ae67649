// Summarises rowq's throughput relative to baselines and peers, beside the recorded ratios.
#include "harness/results.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <string_view>

namespace rowq::bench {

namespace {

struct Headline {
    std::string_view name;
    std::string_view compared_with;
    double recorded_1_worker; // from BASELINE.md
    double recorded_8_workers;
};

constexpr std::array headlines{
    Headline{"postgresql/row_lock", "baseline, 4 trips", 1.41, 1.39},
    Headline{"postgresql/lease", "baseline, batch 500", 0.65, 1.01},
    Headline{"postgresql/lease", "graphile-worker", 1.56, 2.52},
    Headline{"postgresql/lease", "pg-boss", 9.17, 19.12},
    Headline{"postgresql/advisory", "baseline", 1.36, 1.19},
    Headline{"mariadb/row_lock", "baseline, 4 trips", 1.16, 1.56},
    Headline{"mariadb/lease", "baseline, batch 500", 0.79, 0.97},
    Headline{"mariadb/advisory", "baseline", 0.85, 0.83},
    Headline{"mysql/row_lock", "baseline, 4 trips", 1.15, 1.19},
    Headline{"mysql/lease", "baseline, batch 500", 0.74, 1.01},
    Headline{"mysql/advisory", "baseline", 0.93, 0.88},
    Headline{"sqlite/row_lock", "baseline, batch 1", 7.19, 8.92},
    Headline{"sqlite/lease", "baseline, batch 1", 17.62, 23.22},
    Headline{"sqlite/advisory", "baseline, batch 1", 6.72, 7.58},
};

} // namespace

bool in_headline(const Consumer& consumer) {
    return consumer.name == "rowq" || std::ranges::any_of(headlines, [&](const Headline& each) {
               return each.name == case_name(consumer.server, consumer.strategy) &&
                      each.compared_with == consumer.name;
           });
}

std::string headline_table(
    const std::vector<CaseResults>& cases, const std::vector<std::size_t>& workers) {
    std::string text =
        "| case                | workers | compared with       |                  ratio | recorded | change |\n"
        "| ---                 |    ---: | ---                 |                   ---: |     ---: |   ---: |\n";
    for (const Headline& headline : headlines) {
        const auto results = std::ranges::find(cases, headline.name, &CaseResults::name);
        if (results == cases.end()) continue;
        const auto other =
            std::ranges::find(results->series, headline.compared_with, [](const Series& each) {
                return each.consumer.name;
            });
        if (other == results->series.end()) continue;
        for (const std::size_t count : workers) {
            if (count != 1 && count != 8) continue;
            const auto ratios = results->ratios(*other, count);
            const double recorded =
                count == 1 ? headline.recorded_1_worker : headline.recorded_8_workers;
            const auto change = fmt::format("{:+.0f} %", 100 * (median(ratios) / recorded - 1));
            text += fmt::format(
                "| {:<19} | {:>7} | {:<19} | {:>22} | {:>8.2f} | {:>6} |\n", headline.name, count,
                headline.compared_with, median_and_range(ratios, 2), recorded,
                other->consumer.is_peer() ? "" : change);
        }
    }
    return text +
           "\n'Recorded' is the ratio in [BASELINE.md](BASELINE.md): durable commits, runs of "
           "up to 2 s, and older releases of the peers.\n";
}

} // namespace rowq::bench
