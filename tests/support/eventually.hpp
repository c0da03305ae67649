// Waiting for a condition instead of for a time.
#pragma once

#include "support/scale.hpp"

#include <chrono>
#include <thread>

namespace rowq::test {

// Polls until the condition holds. Returns false if `bound` elapses first.
template <class Condition>
[[nodiscard]] bool eventually(
    std::chrono::milliseconds bound, Condition condition,
    std::chrono::milliseconds pause = std::chrono::milliseconds(5)) {
    const auto end = std::chrono::steady_clock::now() + bound;
    while (!condition()) {
        if (std::chrono::steady_clock::now() > end) return false;
        std::this_thread::sleep_for(pause);
    }
    return true;
}

template <class Condition>
[[nodiscard]] bool eventually(Condition condition) {
    return eventually(soon, std::move(condition));
}

// For conditions on information_schema.innodb_trx, which stays stale if read again within 100 ms.
template <class Condition>
[[nodiscard]] bool eventually_in_innodb(Condition condition) {
    return eventually(soon, std::move(condition), std::chrono::milliseconds(150));
}

} // namespace rowq::test
