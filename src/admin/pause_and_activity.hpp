// Implements the methods of Admin that use only the control tables.
#pragma once

#include "admin/source.hpp"

namespace rowq::detail::admin {

// None of these read the job table's rows, so they work while a migration has it locked.
bool pause(const Target& target, const std::optional<std::string>& queue);
bool resume(const Target& target, const std::optional<std::string>& queue);
[[nodiscard]] std::vector<Activity> activity(
    const Target& target, const std::optional<std::string>& queue, std::chrono::minutes period);

} // namespace rowq::detail::admin
