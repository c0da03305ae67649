// Routes names to tables and queues.
#include "table/description.hpp"

#include <rowq/error.hpp>
#include <rowq/routes.hpp>

#include <algorithm>
#include <utility>

namespace rowq {

namespace {

Route queue_of(const Table<void>& table, std::string_view queue) {
    const bool has_queues = detail::Table(table.description()).has(detail::Role::queue);
    return {table, has_queues ? std::string(queue) : std::string()};
}

[[noreturn]] void refuse_second(const char* what, std::string_view name) {
    throw Error(
        ErrorCode::invalid_config,
        std::string("the ").append(what).append(" \"").append(name).append(
            "\" has a route already"));
}

} // namespace

Routes& Routes::add(std::string name, const Table<void>& table, std::string queue) {
    auto route = queue.empty() ? queue_of(table, name) : Route{table, std::move(queue)};
    const auto [entry, is_new] = names_.try_emplace(std::move(name), std::move(route));
    if (!is_new) refuse_second("name", entry->first);
    return *this;
}

Routes& Routes::add_prefix(std::string prefix, const Table<void>& table) {
    const auto [route, is_new] = prefixes_.try_emplace(std::move(prefix), table);
    if (!is_new) refuse_second("prefix", route->first);
    return *this;
}

// An exact match wins, then the longest prefix. Prefixes of the same name sort by length, so the
// first match in reverse order is the longest.
Route Routes::find(std::string_view name) const {
    if (const auto route = names_.find(name); route != names_.end()) return route->second;
    const auto fits = [&](const auto& route) { return name.starts_with(route.first); };
    const auto longest = std::find_if(prefixes_.rbegin(), prefixes_.rend(), fits);
    if (longest != prefixes_.rend()) return queue_of(longest->second, name);
    throw Error(
        ErrorCode::no_route,
        std::string("no route matches \"")
            .append(name)
            .append("\": add this name, or a prefix of it, with the table it belongs to"));
}

} // namespace rowq
