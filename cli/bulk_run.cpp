#include "bulk_run.hpp"

#include "job_selection.hpp"
#include "output.hpp"
#include "progress_line.hpp"

#include <rowq/internal/text.hpp>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

namespace rowq::cli {

void BulkRun::add_options(CLI::App& command) {
    command.add_flag("--dry-run", dry_run, "Only say what would change");
    command.add_option("--limit", limit, "Maximum number of jobs, in id order. Default: all")
        ->check(CLI::Range(1, 1'000'000'000));
}

std::int64_t BulkRun::run(
    const GlobalOptions& globals, const std::string& label,
    const std::function<std::int64_t(const BulkOptions&)>& action) const {
    const auto text = [&](std::int64_t jobs) {
        return fmt::format("{} {}{}", jobs, dry_run ? "would be " : "", label);
    };
    std::int64_t count = 0;
    blame_arguments([&] {
        ProgressLine line(globals);
        count = action({dry_run, limit, [&](std::int64_t so_far) { line.show(text(so_far)); }});
    });
    if (globals.json) {
        nlohmann::json result{{label, count}};
        if (dry_run) result["dry_run"] = true;
        print_json(result);
    } else if (!globals.quiet) {
        print_line(text(count));
    }
    flush_output();
    return count;
}

void print_note(const GlobalOptions& globals, const std::string& text) {
    if (!globals.quiet) print_error("rowq: " + printable(on_one_line(text)) + "\n");
}

} // namespace rowq::cli
