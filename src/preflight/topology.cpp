#include "preflight/topology.hpp"

#include "base/value_conversions.hpp"
#include "query/bind.hpp"
#include "sql/column_types.hpp"
#include "sql/topology.hpp"

#include <fmt/format.h>

#include <algorithm>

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

std::string problem_with_destination(
    db::Database& database, const sql::TableSql& t, const std::string& queue,
    const std::string& destination) {
    const auto* column = t.find(Role::queue);
    const bool has_length = column != nullptr && sql::is_text(*column) &&
                            database.kind() != db::Kind::sqlite; // which ignores it
    const auto length = has_length ? sql::declared_length(*column) : std::nullopt;
    const auto characters = std::ranges::count_if(
        destination, [](char c) { return (static_cast<unsigned char>(c) & 0xc0U) != 0x80U; });
    if (length && characters > *length)
        return fmt::format("the queue column holds only {} characters", *length);
    if (queue.empty()) return {};
    const auto statement = sql::select_is_same_queue(database.kind(), t, queue, destination);
    if (as_bool(query::fetch(database, statement, {}).at(0, 0)) != true) return {};
    return fmt::format("the queue column treats it as equal to \"{}\"", queue);
}

bool is_job_table(db::Database& database, const Table& table, const std::string& name) {
    const auto statement = sql::select_is_job_table(database.kind(), table, table.named(name));
    return as_bool(query::fetch(database, statement, {}).at(0, 0)) == true;
}

} // namespace rowq::detail::preflight
