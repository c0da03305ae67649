// The failed attempt of a step uses no attempt of its job, so only the job's last error shows that it is retrying.
#pragma once

#include <string_view>

namespace rowq::detail::lifecycle {

// Begins every such error, and is followed by the step's name.
inline constexpr std::string_view failed_step_prefix = "step \"";

} // namespace rowq::detail::lifecycle
