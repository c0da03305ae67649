// How many rows to have ready beyond those that workers hold: pure.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>

namespace rowq::detail::consume {

// As many as the workers begin within a tenth of a second, by how long handlers took lately: enough to claim hundreds at once where a claim costs
// more than the work, too few to keep from other processes what they could begin now, or to fill the memory. From nothing it grows with each claim,
// at most fourfold.
// Not thread safe: the caller locks.
class PrefetchWindow {
public:
    static constexpr std::chrono::nanoseconds horizon = std::chrono::milliseconds(100);
    static constexpr std::size_t max_jobs = 1'000;
    static constexpr std::size_t max_bytes = 16U << 20U;
    static constexpr std::size_t max_claim_bytes = 64U << 20U;

    explicit PrefetchWindow(std::size_t workers) noexcept : workers_(workers) {}

    void record_run(std::chrono::nanoseconds time) noexcept {
        samples_ = std::min(samples_ + 1, 8);
        mean_run_time_ += (time - mean_run_time_) / samples_;
        if (time < std::chrono::seconds(1)) was_reset_ = false;
        const auto each = std::max<std::chrono::nanoseconds::rep>(mean_run_time_.count(), 1);
        wanted_ = static_cast<std::size_t>(horizon.count() / each) * workers_;
    }

    // bytes: of all rows of the claim. Large rows are expected for a while after the last.
    void record_claim(std::size_t rows, std::size_t bytes) noexcept {
        if (rows == 0) return;
        row_bytes_ = std::max({bytes / rows, row_bytes_ / 2, std::size_t{1}});
        max_claim_ = std::max(max_claim_, rows * growth);
        allowed_ =
            std::min({max_jobs, max_bytes / row_bytes_, std::max(workers_, allowed_) * growth});
    }

    // One claim asks for no more, however many workers are free: the first for few, since nothing is known yet of how large the rows are.
    [[nodiscard]] std::size_t max_claim() const noexcept {
        return std::min(max_claim_, jobs_that_fit());
    }
    [[nodiscard]] std::size_t jobs_that_fit() const noexcept {
        return std::max(max_claim_bytes / row_bytes_, std::size_t{1});
    }

    // What was claimed ahead had better not been.
    void reset() noexcept {
        allowed_ = 0;
        was_reset_ = true;
    }
    // And no handler has been quick since.
    [[nodiscard]] bool was_reset() const noexcept { return was_reset_; }

    [[nodiscard]] std::size_t size() const noexcept { return std::min(wanted_, allowed_); }

private:
    static constexpr std::size_t growth = 4;

    std::size_t workers_;
    std::chrono::nanoseconds mean_run_time_{
        0}; // the mean of the first times, then one that forgets
    int samples_ = 0;
    std::size_t wanted_ = 0;
    std::size_t allowed_ = 0;
    bool was_reset_ = false;
    std::size_t row_bytes_ = 1;
    std::size_t max_claim_ = 16;
};

} // namespace rowq::detail::consume
