#include "admin/checked_table.hpp"

#include "admin/stats_and_list.hpp"
#include "claim/open_queue.hpp"
#include "preflight/config_checks.hpp"

#include <fmt/format.h>

namespace rowq::detail::admin {

sql::Catalog require_table(db::Database& database, const Table& table) {
    auto catalog = read_columns(database, table);
    if (!catalog.columns.empty()) return catalog;
    const auto text = fmt::format("there is no table {} in {}", table.name(), database.name());
    throw Error(ErrorCode::schema, text).at(table.name(), "");
}

sql::Catalog checked_columns(db::Database& database, const Table& table) {
    const auto& dialect = sql::dialect_for(database.kind());
    auto catalog = require_table(database, table);
    const std::string queue;
    const SubscriptionOptions options;
    const preflight::Request request{
        .table = table, .queue = queue, .options = options, .lease = table.lease()};
    try {
        preflight::throw_errors(preflight::check_columns(request, dialect, catalog));
    } catch (const Error& error) {
        throw error.at(table.name(), "");
    }
    return catalog;
}

Table checked_table(db::Database& database, Table table) {
    // A subscription's custom fetch may take the payload from another table.
    if (table.has(Role::payload) &&
        require_table(database, table).find(table.column(Role::payload)) == nullptr)
        table.use_custom_fetch();
    const auto catalog = checked_columns(database, table);
    claim::apply_time_precision(sql::dialect_for(database.kind()), catalog, table);
    return table;
}

} // namespace rowq::detail::admin
