// How long a subscription's jobs take and how large they are. Both are known only of those that it has had.
#pragma once

#include "core/engine/consume/schedule/tuning.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>

namespace rowq::detail::consume {

// The mean of the first few durations, and then an exponential moving average.
class Durations {
public:
    void record(std::chrono::nanoseconds time) noexcept {
        count_ = std::min(count_ + 1, tuning::averaged_durations);
        mean_ += (time - mean_) / count_;
        latest_ = time;
    }

    [[nodiscard]] std::chrono::nanoseconds latest() const noexcept { return latest_; }

    // How many of them fit into `time`, if `at_once` go on side by side. 0 until one is known.
    [[nodiscard]] std::size_t fit_into(
        std::chrono::nanoseconds time, std::size_t at_once) const noexcept {
        if (count_ == 0) return 0;
        const auto mean = std::max(mean_, std::chrono::nanoseconds(1));
        return static_cast<std::size_t>(time * static_cast<std::int64_t>(at_once) / mean);
    }

private:
    std::chrono::nanoseconds mean_{0}, latest_{0};
    int count_ = 0;
};

// Does no I/O. Not thread safe.
class RecentJobs {
public:
    Durations runs; // of each job, from its start to its outcome
    // Until a worker or a receiver's caller is ready for another job. That is sooner if it passes its jobs on.
    Durations calls;

    // `bytes` is the total size of the rows. The estimate of a row's size rises at once, but falls by at most
    // half per claim.
    void record_claim(std::size_t rows, std::size_t bytes) noexcept {
        if (rows == 0) return;
        row_bytes_ = std::max({bytes / rows, row_bytes_ / 2, std::size_t{1}});
        max_claim_ = std::max(max_claim_, tuning::claim_growth * rows);
    }

    // Call when prefetched jobs have waited too long, because the estimates were wrong.
    void forget() noexcept {
        runs = calls = {};
        max_claim_ = tuning::first_claim;
    }

    [[nodiscard]] std::size_t jobs_that_fit(std::size_t bytes) const noexcept {
        return std::max(bytes / row_bytes_, std::size_t{1});
    }

    // Like jobs_that_fit(), but grows only by a factor with each claim.
    [[nodiscard]] std::size_t max_claim(std::size_t bytes) const noexcept {
        return std::min(max_claim_, jobs_that_fit(bytes));
    }

private:
    std::size_t row_bytes_ = 1;
    std::size_t max_claim_ = tuning::first_claim;
};

} // namespace rowq::detail::consume
