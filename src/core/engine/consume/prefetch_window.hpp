// Decides how many jobs to prefetch in addition to those that are running. Performs no I/O.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>

namespace rowq::detail::consume {

// The window is the number of jobs that the workers can start within 100 ms, estimated from recent
// handler times. That allows claims of hundreds of jobs when handlers are fast, without withholding
// jobs from other processes or using much memory. The window starts at zero, and its upper limit
// grows fourfold with each claim.
//
// Jobs of 200 ms would get no window by that rule, and each would cost the server a claim. So a small window may
// reach further ahead; see shared_size().
//
// Not thread safe.
class PrefetchWindow {
public:
    static constexpr std::chrono::microseconds horizon = std::chrono::milliseconds(100);
    static constexpr std::size_t max_jobs = 1'000;
    static constexpr std::size_t max_bytes = 16U << 20U;
    static constexpr std::size_t max_claim_bytes = 64U << 20U;

    explicit PrefetchWindow(std::size_t workers, std::size_t max_size = max_jobs) noexcept
        : workers_(workers), max_size_(max_size) {}

    void record_run(std::chrono::nanoseconds time) noexcept {
        samples_ = std::min(samples_ + 1, 8);
        mean_run_time_ += (time - mean_run_time_) / samples_;
        if (time < std::chrono::seconds(1)) was_reset_ = false;
        wanted_ = runs_in(horizon) * workers_;
    }

    void record_claim_time(std::chrono::nanoseconds time) noexcept {
        claim_time_ += (time - claim_time_) / 4;
    }

    // `bytes` is the total size of the claimed rows. The row size estimate rises immediately, but
    // falls by at most half per claim.
    void record_claim(std::size_t rows, std::size_t bytes) noexcept {
        if (rows == 0) return;
        row_bytes_ = std::max({bytes / rows, row_bytes_ / 2, std::size_t{1}});
        max_claim_ = std::max(max_claim_, rows * growth);
        allowed_ =
            std::min({max_size_, max_bytes / row_bytes_, std::max(workers_, allowed_) * growth});
    }

    // The maximum number of jobs per claim, however many workers are free. It starts low, because
    // the row size is not known yet.
    [[nodiscard]] std::size_t max_claim(std::size_t bytes = max_claim_bytes) const noexcept {
        return std::min(max_claim_, jobs_that_fit(bytes));
    }
    [[nodiscard]] std::size_t jobs_that_fit(std::size_t bytes = max_claim_bytes) const noexcept {
        return std::max(bytes / row_bytes_, std::size_t{1});
    }

    // Resets the window after prefetched jobs had to be released.
    void reset() noexcept {
        allowed_ = 0;
        was_reset_ = true;
    }
    // True from reset() until a handler finishes in less than a second.
    [[nodiscard]] bool was_reset() const noexcept { return was_reset_; }

    [[nodiscard]] std::size_t size() const noexcept { return std::min(wanted_, allowed_); }

    // The smallest window that hides the time of a claim, within `max_wait`. A claim starts when half
    // of the window is left, and that half must last the other workers until it returns. Handlers
    // that take almost no time still get 2 ms of work, so that claims are not tiny.
    [[nodiscard]] std::size_t minimal_size(std::chrono::nanoseconds max_wait) const noexcept {
        const auto ahead = std::min(claim_time_ * 5 / 2, max_wait);
        const auto least =
            std::min<std::chrono::nanoseconds>(std::chrono::milliseconds(2), max_wait);
        const auto others = static_cast<std::int64_t>(workers_ - 1);
        const std::size_t wanted = std::max(runs_in(ahead * others), runs_in(least) * workers_);
        return std::min(wanted, size());
    }

    // The window that lets slow jobs share a claim. Beyond 16 jobs, a larger claim saves the server little. The
    // horizon leaves room below the second after which a prefetched job is released.
    static constexpr std::chrono::microseconds shared_horizon = std::chrono::milliseconds(400);
    static constexpr std::size_t max_shared_size = 16;
    [[nodiscard]] std::size_t shared_size(std::chrono::nanoseconds ahead) const noexcept {
        return std::min({starts_in(ahead), max_shared_size, allowed_});
    }
    // How many jobs all workers get through in this time. 0 until one has ended.
    [[nodiscard]] std::size_t starts_in(std::chrono::nanoseconds time) const noexcept {
        return samples_ == 0 ? 0 : runs_in(time * static_cast<std::int64_t>(workers_));
    }

private:
    static constexpr std::size_t growth = 4;

    [[nodiscard]] std::size_t runs_in(std::chrono::nanoseconds time) const noexcept {
        return static_cast<std::size_t>(
            time / std::max(mean_run_time_, std::chrono::nanoseconds(1)));
    }

    std::size_t workers_;
    std::size_t max_size_;
    std::chrono::nanoseconds claim_time_{0}; // an exponential moving average
    // The mean of the first eight samples, then an exponential moving average.
    std::chrono::nanoseconds mean_run_time_{0};
    int samples_ = 0;
    std::size_t wanted_ = 0;
    std::size_t allowed_ = 0;
    bool was_reset_ = false;
    std::size_t row_bytes_ = 1;
    std::size_t max_claim_ = 16;
};

} // namespace rowq::detail::consume
