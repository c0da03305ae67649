// The files that the build embeds: dashboard/web, the OpenAPI document and Chart.js.
#pragma once

#include <optional>
#include <string_view>

namespace rowq::dashboard {

// Returns the content of a file such as "pages/job.js". cmake/embed.cmake generates the definition.
[[nodiscard]] std::optional<std::string_view> find_asset(std::string_view name);

} // namespace rowq::dashboard
