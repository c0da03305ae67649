// Measures the peak resident memory of this process.
#pragma once

#include <fstream>
#include <stdexcept>
#include <string>

namespace rowq::test {

// Returns the peak in KiB since exec. getrusage() would include the parent's usage.
inline long peak_memory() {
    std::ifstream status("/proc/self/status");
    for (std::string word; status >> word;) {
        long size = 0;
        if (word == "VmHWM:" && status >> size) return size;
    }
    throw std::runtime_error("the system does not tell what memory is in use");
}

} // namespace rowq::test
