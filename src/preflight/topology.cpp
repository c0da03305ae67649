#include "preflight/topology.hpp"

#include "base/value_conversions.hpp"
#include "query/bind.hpp"
#include "sql/topology.hpp"

namespace rowq::detail::preflight {

Topology read_topology(
    db::Database& database, const Table& table, std::string_view dead_letter_table) {
    Topology topology;
    if (const auto select = sql::select_foreign_tables(database.kind(), table, dead_letter_table)) {
        const auto names = query::fetch(database, *select, {});
        for (const auto& name : names.values)
            topology.foreign_tables.push_back(as_text(name).value_or(""));
    }
    static_cast<void>(database.server()); // the first connection detects the cluster
    topology.citus = read_citus_table(database, table);
    topology.cluster = database.cluster();
    return topology;
}

} // namespace rowq::detail::preflight
