// Formats JSON arrays such as [1,"a"]. Integers are unquoted because 1 and '1' differ in SQLite.
#include "sql/sqlite/lists.hpp"

#include "base/value_conversions.hpp"

#include <nlohmann/json.hpp>

namespace rowq::detail::sql {

std::string sqlite_list(std::span<const Id> ids) {
    nlohmann::json::array_t list;
    list.reserve(ids.size());
    for (const auto& each : ids) std::visit([&](const auto& id) { list.emplace_back(id); }, each);
    return nlohmann::json(std::move(list)).dump();
}

std::string sqlite_list(std::span<const Timestamp> tokens) {
    nlohmann::json::array_t list;
    list.reserve(tokens.size());
    for (const auto token : tokens) list.emplace_back(format_timestamp(token));
    return nlohmann::json(std::move(list)).dump();
}

} // namespace rowq::detail::sql
