// Runs the rowq CLI through a shell.
#pragma once

#include <sys/types.h>

#include <initializer_list>
#include <string>
#include <vector>

namespace rowq::test {

struct Ended {
    int status = 0; // exit status, or 128 + the number of the fatal signal
    std::string out;
    std::string err;
};

// Runs a shell command line with rowq on the PATH. `environment` holds NAME=VALUE entries. Output
// goes to files, so the process never blocks on a full pipe.
class Program {
public:
    Program(
        const std::string& command_line, const std::vector<std::string>& environment,
        const std::string& folder);
    ~Program(); // kills the process if it is still running
    Program(const Program&) = delete;
    Program& operator=(const Program&) = delete;

    [[nodiscard]] pid_t pid() const noexcept { return pid_; }
    void signal(int number) const;
    [[nodiscard]] Ended wait();

private:
    pid_t pid_ = -1;
    std::string out_;
    std::string err_;
};

} // namespace rowq::test
