// Implements the methods of Admin that use only the control tables.
#pragma once

#include "admin/source.hpp"

namespace rowq::detail::admin {

// These do not touch the job table, so they work while a migration has it locked.
bool pause(db::Database& database, const Table& table, const std::optional<std::string>& queue);
bool resume(db::Database& database, const Table& table, const std::optional<std::string>& queue);

[[nodiscard]] std::vector<Activity> activity(
    const Target& target, const std::optional<std::string>& queue, std::chrono::minutes period);

} // namespace rowq::detail::admin
