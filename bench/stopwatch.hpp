// Measures throughput. Timing starts at the first job, to exclude connecting and preparing.
#pragma once

#include <atomic>
#include <chrono>

namespace rowq::bench {

class Stopwatch {
public:
    using clock = std::chrono::steady_clock;

    // The run ends after `rows` jobs or after `longest`, whichever comes first.
    explicit Stopwatch(long long rows, clock::duration longest = std::chrono::seconds(2)) noexcept
        : rows_(rows), longest_(longest) {}

    // Records `count` handled jobs and returns false once the run has ended. `count` must be the
    // same in every call. Thread-safe.
    bool row(long long count = 1) noexcept {
        const auto now = clock::now();
        const long long done = done_ += count;
        if (done == count) start_ = now;
        const auto start = start_.load();
        const bool over = done >= rows_ || (start != clock::time_point{} && now - start > longest_);
        if (over && !over_.exchange(true)) {
            seconds_ = std::chrono::duration<double>(now - start).count();
            counted_ = done - count; // the first batch only started the clock
        }
        return !over;
    }

    // Stores a result that a peer's script measured. Use instead of row().
    void set(long long rows, double seconds) noexcept {
        done_ = counted_ = rows;
        seconds_ = seconds;
    }

    // Call after all threads have finished. Returns NaN if the run has not ended.
    [[nodiscard]] double rows_a_second() const noexcept {
        return static_cast<double>(counted_) / seconds_;
    }
    [[nodiscard]] long long rows() const noexcept { return rows_; }
    [[nodiscard]] long long done() const noexcept { return done_; }

private:
    const long long rows_;
    const clock::duration longest_;
    std::atomic<long long> done_{0};
    std::atomic<clock::time_point> start_{clock::time_point{}};
    std::atomic<bool> over_{false};
    double seconds_ = 0;
    long long counted_ = 0;
};

} // namespace rowq::bench
