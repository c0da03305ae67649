// Backoff between retries of a conflicting transaction.
#include "db/retrying.hpp"

#include <chrono>
#include <random>
#include <thread>

namespace rowq::detail::db {

void rest_before_try(int attempt) {
    thread_local std::minstd_rand random(std::random_device{}());
    const int longest = 5 << attempt;
    std::this_thread::sleep_for(
        std::chrono::milliseconds(std::uniform_int_distribution<int>(0, longest)(random)));
}

} // namespace rowq::detail::db
