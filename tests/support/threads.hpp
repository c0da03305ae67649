// How many threads this process has.
#pragma once

#include <cstddef>
#include <filesystem>
#include <iterator>
#include <mutex>
#include <thread>

namespace rowq::test {

inline std::ptrdiff_t threads() {
    // TSan starts a background thread when the program starts its first thread. Make that happen
    // before the first count, so that no test takes it for one of rowq's.
    static std::once_flag first_count;
    std::call_once(first_count, [] { std::thread([] {}).join(); });
    const std::filesystem::directory_iterator tasks("/proc/self/task");
    return std::distance(begin(tasks), end(tasks));
}

} // namespace rowq::test
