// What an HTTP response means for its job. Performs no I/O.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>

namespace rowq::handlers::post {

// 409 is the usual answer to a repeated Idempotency-Key whose first request is still running.
inline constexpr std::string_view default_retry_statuses = "408,409,429,5xx";
inline constexpr std::string_view default_success_statuses = "2xx";

enum class StatusClass : std::uint8_t { delivered, try_again, rejected };

// Parses a list such as "409,429,5xx". Empty unless each entry is, or stands for, statuses from
// `min` to `max`.
[[nodiscard]] std::optional<std::set<long>> parse_statuses(
    std::string_view list, long min, long max);

// A 2xx status that is not among the `successful` ones is retried.
[[nodiscard]] StatusClass classify_status(
    long status, const std::set<long>& successful, const std::set<long>& retried);

// Replaces with "[hidden]" what the text of a response quotes of `secrets`. An endpoint may escape or
// shorten what it echoes, so this also hides every run of four or more letters and digits of a
// secret, every eight characters of a longer run, and the start of one at the end of `text`.
[[nodiscard]] std::string without_secrets(
    std::string_view text, std::span<const std::string> secrets);

// Converts a Retry-After value, in seconds or as an HTTP date, to a delay of 1 s to 1 h. The bounds
// keep a server from causing a busy loop or delaying a job for good. Empty if it is malformed.
[[nodiscard]] std::optional<std::chrono::seconds> parse_retry_after(
    const std::string& value, std::chrono::sys_seconds now);

} // namespace rowq::handlers::post
