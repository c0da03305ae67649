// Converts limits from and to the text of the command line, and to JSON.
#pragma once

#include <rowq/limit.hpp>

#include <nlohmann/json_fwd.hpp>

#include <string>
#include <string_view>

namespace rowq::cli {

// Parses "100/s" or "5/10m". Throws UsageError naming `option`.
[[nodiscard]] Rate parse_rate(std::string_view option, const std::string& text);

// The JSON of `rowq limit --json` and of the HTTP API. Fields without a value are left out.
[[nodiscard]] nlohmann::json limit_json(const Limit& limit);
[[nodiscard]] nlohmann::json limit_json(const LimitStatus& status);

} // namespace rowq::cli
