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

std::string sqlite_list(std::span<const Timestamp> tokens, const TimeEncoding& encoding) {
    nlohmann::json::array_t list;
    list.reserve(tokens.size());
    for (const auto token : tokens) {
        if (encoding.is_epoch)
            list.emplace_back(std::get<std::int64_t>(encoding.encode(token)));
        else
            list.emplace_back(encoding.encode_as_text(token));
    }
    return nlohmann::json(std::move(list)).dump();
}

} // namespace rowq::detail::sql
