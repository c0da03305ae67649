// Counts claims and polls without querying the database.
#pragma once

#include <rowq/clock.hpp>

#include <atomic>

namespace rowq::test {

// Every claim and poll reads the clock, so the number of reads measures that activity.
class CountingClock final : public Clock {
public:
    [[nodiscard]] Timestamp now() const override {
        ++looks;
        return Clock::now();
    }
    mutable std::atomic<int> looks{0};
};

} // namespace rowq::test
