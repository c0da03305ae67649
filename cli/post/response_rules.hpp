// What an HTTP response means for its job. Performs no I/O.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

namespace rowq::cli::post {

enum class StatusClass : std::uint8_t { delivered, try_again, rejected };

[[nodiscard]] StatusClass classify_status(long status) noexcept;

// Converts a Retry-After value, in seconds or as an HTTP date, to a delay of 1 s to 1 h. The bounds
// keep a server from causing a busy loop or parking a job for good. Empty if it is malformed.
[[nodiscard]] std::optional<std::chrono::seconds> parse_retry_after(
    const std::string& value, std::chrono::sys_seconds now);

} // namespace rowq::cli::post
