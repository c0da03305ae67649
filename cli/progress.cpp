// Shows progress on one terminal line and erases it before any other output.
#include "progress.hpp"

#include "output.hpp"

#include <fmt/format.h>
#include <nlohmann/json.hpp>
#include <unistd.h>

namespace rowq::cli {

namespace {

struct ProgressLine {
    bool shown = false;
    ~ProgressLine() {
        if (shown) print_error("\r\033[K");
    }
};

} // namespace

std::int64_t run_with_progress(
    const GlobalOptions& globals, const std::string& label,
    const std::function<std::int64_t(const detail::admin::Progress&)>& work) {
    const bool show_progress = !globals.quiet && isatty(STDERR_FILENO) != 0;
    const auto count = [&] {
        ProgressLine line;
        return work([&](std::int64_t so_far) {
            if (!show_progress) return;
            line.shown = true;
            print_error(fmt::format("\r{} {}", so_far, label));
        });
    }();
    if (globals.json)
        print_json({{label, count}});
    else if (!globals.quiet)
        print_line(fmt::format("{} {}", count, label));
    flush_output();
    return count;
}

} // namespace rowq::cli
