// Shows how far a long command has come, without leaving a trace in its output.
#pragma once

#include "global_options.hpp"
#include "output.hpp"

#include <unistd.h>

#include <string>

namespace rowq::cli {

// One line on standard error, if that is a terminal and --quiet is not given. Destroy it before
// printing anything else, which erases it.
class ProgressLine {
public:
    explicit ProgressLine(const GlobalOptions& globals)
        : is_wanted_(!globals.quiet && isatty(STDERR_FILENO) != 0) {}
    ~ProgressLine() { erase_status(); }
    ProgressLine(const ProgressLine&) = delete;
    ProgressLine& operator=(const ProgressLine&) = delete;

    void show(const std::string& text) const {
        if (is_wanted_) print_status(text);
    }

private:
    bool is_wanted_;
};

} // namespace rowq::cli
