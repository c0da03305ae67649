// Routes names to tables and queues.
#include "core/model/table/description.hpp"

#include <rowq/error.hpp>
#include <rowq/routes.hpp>

#include <fmt/format.h>

namespace rowq {

namespace {

// Uses the name as the queue, if the table has queues.
Route default_route(const AnyTable& table, std::string_view name) {
    const detail::TableSpec described(detail::Access::description(table));
    return {table, described.has(detail::Role::queue) ? name : ""};
}

} // namespace

Routes& Routes::add(std::string_view name, const AnyTable& table, std::string_view queue) {
    const auto route = queue.empty() ? default_route(table, name) : Route{table, queue};
    if (names_.emplace(name, route).second) return *this;
    throw Error(ErrorCode::invalid_config, fmt::format("name \"{}\" already has a route", name));
}

Routes& Routes::add_prefix(std::string_view prefix, const AnyTable& table) {
    if (prefixes_.emplace(prefix, table).second) return *this;
    throw Error(
        ErrorCode::invalid_config, fmt::format("prefix \"{}\" already has a route", prefix));
}

// An exact match wins, then the longest prefix. Prefixes of the same name sort by length, so the
// first match in reverse order is the longest.
Route Routes::find(std::string_view name) const {
    if (const auto route = names_.find(name); route != names_.end()) return route->second;
    for (auto route = prefixes_.rbegin(); route != prefixes_.rend(); ++route) {
        if (name.starts_with(route->first)) return default_route(route->second, name);
    }
    throw Error(
        ErrorCode::no_route,
        fmt::format(
            "no route matches \"{}\": add this name, or a prefix of it, with the table it belongs to",
            name));
}

} // namespace rowq
