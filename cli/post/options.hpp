// Where and how `rowq work --post` delivers jobs.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace rowq::cli::post {

// 409 is the usual answer to a repeated Idempotency-Key whose first request is still running.
inline constexpr std::string_view default_retry_statuses = "408,409,429,5xx";

struct Options {
    std::optional<std::string> url = {};     // may contain credentials, so it is never printed
    std::vector<std::string> headers = {};   // "Name: value", or "@FILE" with one per line
    std::optional<std::string> ca_file = {}; // replaces the system's certificates
    std::optional<std::string> secret_file = {};
    std::optional<std::string> secret_env = {};     // the name of an environment variable
    std::optional<std::string> retry_statuses = {}; // replaces default_retry_statuses
};

} // namespace rowq::cli::post
