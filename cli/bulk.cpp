// Shows progress on one terminal line and erases it before any other output.
#include "bulk.hpp"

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

std::int64_t count_rows(
    const Globals& globals, const std::string& word,
    const std::function<std::int64_t(const detail::admin::Progress&)>& work) {
    const bool shows = !globals.quiet && isatty(STDERR_FILENO) != 0;
    const auto count = [&] {
        ProgressLine line;
        return work([&](std::int64_t so_far) {
            if (!shows) return;
            line.shown = true;
            print_error(fmt::format("\r{} {}", so_far, word));
        });
    }();
    if (globals.json)
        print_json({{word, count}});
    else if (!globals.quiet)
        print_line(fmt::format("{} {}", count, word));
    flush_output();
    return count;
}

} // namespace rowq::cli
