// How many threads this process has.
#pragma once

#include <cstddef>
#include <filesystem>
#include <iterator>
#include <mutex>
#include <thread>

namespace rowq::test {

inline std::ptrdiff_t threads() {
    // TSan starts a thread of its own along with the first other one. Have it in every count, so that
    // it is in no difference between two counts.
    static std::once_flag first_count;
    std::call_once(first_count, [] { std::thread([] {}).join(); });
    const std::filesystem::directory_iterator tasks("/proc/self/task");
    return std::distance(begin(tasks), end(tasks));
}

} // namespace rowq::test
