// Summarises rowq's throughput relative to baselines and peers.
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
};

constexpr std::array headlines{
    Headline{"postgresql/row_lock", "baseline, 4 trips"},
    Headline{"postgresql/lease", "baseline, batch 500"},
    Headline{"postgresql/lease", "graphile-worker"},
    Headline{"postgresql/lease", "pg-boss"},
    Headline{"postgresql/advisory", "baseline"},
    Headline{"mariadb/row_lock", "baseline, 4 trips"},
    Headline{"mariadb/lease", "baseline, batch 500"},
    Headline{"mariadb/advisory", "baseline"},
    Headline{"mysql/row_lock", "baseline, 4 trips"},
    Headline{"mysql/lease", "baseline, batch 500"},
    Headline{"mysql/advisory", "baseline"},
    Headline{"sqlite/row_lock", "baseline, batch 1"},
    Headline{"sqlite/lease", "baseline, batch 1"},
    Headline{"sqlite/advisory", "baseline, batch 1"},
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
        "| case                | workers | compared with       |                  ratio |\n"
        "| ---                 |    ---: | ---                 |                   ---: |\n";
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
            text += fmt::format(
                "| {:<19} | {:>7} | {:<19} | {:>22} |\n", headline.name, count,
                headline.compared_with, median_and_range(ratios, 2));
        }
    }
    return text;
}

} // namespace rowq::bench
