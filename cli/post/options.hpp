// Where and how `rowq work --post` delivers jobs.
#pragma once

#include <optional>
#include <string>
#include <vector>

namespace rowq::cli::post {

struct Options {
    std::optional<std::string> url = {};     // may contain credentials, so it is never printed
    std::vector<std::string> headers = {};   // "Name: value", or "@FILE" with one per line
    std::optional<std::string> ca_file = {}; // replaces the system's certificates
    std::optional<std::string> secret_file = {};
    std::optional<std::string> secret_env = {}; // the name of an environment variable
};

} // namespace rowq::cli::post
