// Shows on standard error what `rowq bench` is doing.
#pragma once

#include <chrono>
#include <cstddef>
#include <set>
#include <string>

namespace rowq::cli::bench {

// A terminal gets one line that is redrawn. A file or pipe gets one line per step. Not thread safe.
class Progress {
public:
    explicit Progress(bool quiet);

    void begin(std::string step);
    void count(std::size_t jobs);

    // Prints a line that stays, unless it was printed before. The text may be untrusted.
    void note(const std::string& text);
    // Like note(), but also with --quiet.
    void warn(const std::string& text);

    // Erases the terminal's line. Call before any other output.
    void clear();

private:
    void draw(const std::string& line);

    bool quiet_;
    bool redraws_;
    std::string step_;
    std::size_t drawn_width_ = 0;
    std::chrono::steady_clock::time_point next_draw_;
    std::set<std::string> notes_;
};

} // namespace rowq::cli::bench
