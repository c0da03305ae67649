#include "bench/progress.hpp"

#include "output.hpp"

#include <rowq/internal/text.hpp>

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <utility>

namespace rowq::cli::bench {

Progress::Progress(bool quiet) : quiet_(quiet), redraws_(!quiet && isatty(STDERR_FILENO) == 1) {}

void Progress::begin(std::string step) {
    step_ = std::move(step);
    if (redraws_)
        draw(step_);
    else if (!quiet_)
        print_error(fmt::format("rowq: {}\n", step_));
}

void Progress::count(std::size_t jobs) {
    const auto now = std::chrono::steady_clock::now();
    if (!redraws_ || now < next_draw_) return;
    next_draw_ = now + std::chrono::milliseconds(100);
    draw(fmt::format("{}: {} jobs", step_, jobs));
}

void Progress::note(const std::string& text) {
    if (!quiet_) warn(text);
}

void Progress::warn(const std::string& text) {
    if (!notes_.insert(text).second) return;
    clear();
    print_error(fmt::format("rowq: {}\n", printable(on_one_line(text))));
}

// The two extra spaces cover the terminal's echo of Ctrl-C.
void Progress::clear() {
    if (drawn_width_ > 0) print_error(fmt::format("\r{:{}}\r", "", drawn_width_ + 2));
    drawn_width_ = 0;
}

void Progress::draw(const std::string& line) {
    drawn_width_ = std::max(drawn_width_, line.size());
    print_error(fmt::format("\r{:{}}", line, drawn_width_));
}

} // namespace rowq::cli::bench
