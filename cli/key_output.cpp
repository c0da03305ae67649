#include "key_output.hpp"

#include "bulk_run.hpp"
#include "dashboard/admin_json.hpp"
#include "duration.hpp"
#include "output.hpp"

#include <rowq/internal/text.hpp>

#include <nlohmann/json.hpp>

#include <algorithm>

namespace rowq::cli {

void print_keys(const GlobalOptions& globals, const KeyReport& report) {
    constexpr std::size_t max_shown_bytes = 60;
    auto keys = report.largest;
    for (const auto& held : report.held) {
        const auto is_same = [&](const KeyStats& one) {
            return one.queue == held.queue && one.partition_key == held.partition_key;
        };
        if (std::ranges::none_of(report.largest, is_same)) keys.push_back(held);
    }
    std::vector<std::vector<std::string>> cells;
    for (const auto& key : keys) {
        if (globals.json) print_json(dashboard::AdminJson::of(key));
        cells.push_back(
            {key.queue.empty() ? "-" : key.queue, shortened(key.partition_key, max_shown_bytes),
             to_string(key.jobs), key.hold ? std::string(to_string(*key.hold)) : "-",
             key.since ? format_relative_time(*key.since - report.now) : "-",
             key.until ? format_relative_time(*key.until - report.now) : "-"});
    }
    if (!globals.json)
        print_table({"QUEUE", "KEY", "JOBS", "HELD UP", "SINCE", "UNTIL"}, std::move(cells));
    flush_output();
    if (keys.empty()) print_note(globals, "no unfinished job has a partition key");
    if (report.more_held) print_note(globals, "more keys may be held up; --limit shows more");
}

} // namespace rowq::cli
