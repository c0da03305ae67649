// Summarises rowq's throughput relative to baselines and peers.
#include "results.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <string_view>

namespace rowq::bench {

namespace {

struct Target {
    std::string_view queue;
    std::size_t workers;
    std::string_view other;
};

constexpr std::array targets{
    Target{"postgresql/row_lock", 1, "baseline, 4 trips"},
    Target{"postgresql/row_lock", 4, "baseline, 4 trips"},
    Target{"postgresql/row_lock", 8, "baseline, 4 trips"},
    Target{"postgresql/lease", 8, "baseline, batch 500"},
    Target{"postgresql/lease", 8, "graphile-worker"},
    Target{"postgresql/lease", 8, "pg-boss"},
    Target{"postgresql/advisory", 1, "baseline"},
    Target{"postgresql/advisory", 8, "baseline"},
    Target{"mariadb/row_lock", 1, "baseline, 4 trips"},
    Target{"mariadb/row_lock", 8, "baseline, 4 trips"},
    Target{"mariadb/lease", 1, "baseline, batch 1"},
    Target{"mariadb/lease", 8, "baseline, batch 1"},
    Target{"mariadb/advisory", 1, "baseline"},
    Target{"mariadb/advisory", 8, "baseline"},
    Target{"mysql/row_lock", 1, "baseline, 4 trips"},
    Target{"mysql/row_lock", 8, "baseline, 4 trips"},
    Target{"mysql/lease", 1, "baseline, batch 1"},
    Target{"mysql/lease", 8, "baseline, batch 1"},
    Target{"mysql/advisory", 1, "baseline"},
    Target{"mysql/advisory", 8, "baseline"},
    Target{"sqlite/lease", 1, "baseline, batch 1"},
    Target{"sqlite/lease", 4, "baseline, batch 1"},
    Target{"sqlite/lease", 8, "baseline, batch 1"},
};

} // namespace

std::string targets_of(const std::vector<Queue>& queues, const std::vector<std::size_t>& workers) {
    std::string text =
        "| case               | workers | compared with      | ratio               |\n"
        "| ---                |    ---: | ---                |                ---: |\n";
    for (const Target& target : targets) {
        const auto queue = std::ranges::find(queues, target.queue, &Queue::name);
        if (queue == queues.end() || std::ranges::count(workers, target.workers) == 0) continue;
        const auto other = std::ranges::find(
            queue->ways, target.other, [](const Measured& each) { return each.way.name; });
        if (other == queue->ways.end()) continue;
        const auto ratios = queue->ratios(*other, target.workers);
        text += fmt::format(
            "| {:<18} | {:>7} | {:<18} | {:>19} |\n", target.queue, target.workers, target.other,
            shown(ratios, 2));
    }
    return text;
}

} // namespace rowq::bench
