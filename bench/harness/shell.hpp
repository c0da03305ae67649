// Runs shell commands.
#pragma once

#include <cstdio>
#include <memory>
#include <stdexcept>
#include <string>

namespace rowq::bench {

// Returns the command's standard output. Throws std::runtime_error if the output is empty.
inline std::string output_of(const std::string& command) {
    const std::unique_ptr<FILE, int (*)(FILE*)> pipe(popen(command.c_str(), "r"), pclose);
    if (!pipe) throw std::runtime_error("cannot run " + command);
    std::string output;
    for (int c = std::fgetc(pipe.get()); c != EOF; c = std::fgetc(pipe.get()))
        output.push_back(static_cast<char>(c));
    if (output.empty()) throw std::runtime_error("command produced no output: " + command);
    return output;
}

} // namespace rowq::bench
