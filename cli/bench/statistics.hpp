// The arithmetic of `rowq bench`, without I/O.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <span>

namespace rowq::cli::bench {

using Seconds = std::chrono::duration<double>;

[[nodiscard]] inline double per_second(std::size_t count, Seconds elapsed) noexcept {
    return elapsed.count() > 0 ? static_cast<double>(count) / elapsed.count() : 0;
}

// The smallest sample that at least `percent` (1 to 100) of the samples do not exceed. Zero if there
// are none. Sorts the samples.
[[nodiscard]] inline Seconds percentile(std::span<Seconds> samples, std::size_t percent) {
    if (samples.empty()) return {};
    std::ranges::sort(samples);
    return samples[(samples.size() * percent + 99) / 100 - 1];
}

// The time between pushes while latency is measured. The load is half of the throughput, so that no
// backlog forms, and at most 200 jobs per second. `throughput` must be positive.
[[nodiscard]] inline Seconds push_interval(double throughput) noexcept {
    return Seconds(1 / std::min(throughput / 2, 200.0));
}

// Lowers a number of jobs until their payloads fit into `bytes`, but not below one.
[[nodiscard]] inline std::size_t jobs_within(
    std::size_t jobs, std::size_t payload_size, std::size_t bytes) noexcept {
    return std::min(jobs, std::max<std::size_t>(bytes / payload_size, 1));
}

} // namespace rowq::cli::bench
