// Maps names to queues, for programs that choose a destination at run time.
#pragma once

#include <rowq/table.hpp>

#include <map>
#include <string>
#include <string_view>

namespace rowq {

/// A table and, if it has a queue column, a queue name. Accepted by Broker::subscribe() and
/// Publisher.
struct Route {
    Table<void> table;
    std::string queue;
};

/// Maps names to queues. Safe to read from any thread once all routes have been added.
class Routes {
public:
    /// Adds a route for an exact name.
    /// @param queue For tables with a queue column. Default: `name`.
    /// @throws Error `invalid_config` if the name already has a route.
    Routes& add(std::string name, const Table<void>& table, std::string queue = {});

    /// Routes every name that starts with `prefix` to `table`, using the full name as the queue. An
    /// empty prefix matches every name.
    /// @throws Error `invalid_config` if the prefix already has a route.
    Routes& add_prefix(std::string prefix, const Table<void>& table);

    /// Returns the route for the exact name, or else for the longest matching prefix.
    /// @throws Error `no_route` if nothing matches.
    [[nodiscard]] Route find(std::string_view name) const;

private:
    std::map<std::string, Route, std::less<>> names_;
    std::map<std::string, Table<void>, std::less<>> prefixes_;
};

} // namespace rowq
