// Queues by name, for programs that learn at run time what goes where.
#pragma once

#include <rowq/table.hpp>

#include <map>
#include <string>
#include <string_view>

namespace rowq {

/// A queue: a table, and in a table with groups one of them. Broker::subscribe() and Publisher take it in place of the two.
struct Route {
    Table<void> table;
    std::string queue;
};

/// Which queue a name stands for. Add everything first; from then on safe to read from any thread.
class Routes {
public:
    /// One name. @param group where the table has groups; default: the name.
    /// @throws Error declaration: the name has a queue already.
    Routes& add(std::string name, const Table<void>& table, std::string queue = {});

    /// All names that begin so, an empty prefix for every name. The group is the whole name. The longest prefix that fits comes first, and a
    /// name of its own before all of them.
    /// @throws Error declaration: the prefix has a table already.
    Routes& add_prefix(std::string prefix, const Table<void>& table);

    /// @throws Error no_route, saying what to add.
    [[nodiscard]] Route find(std::string_view name) const;

private:
    std::map<std::string, Route, std::less<>> names_;
    std::map<std::string, Table<void>, std::less<>> prefixes_;
};

} // namespace rowq
