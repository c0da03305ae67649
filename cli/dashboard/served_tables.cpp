#include "dashboard/served_tables.hpp"

#include "connection_options.hpp"
#include "dashboard/api_error.hpp"
#include "table_lookup.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <chrono>
#include <set>

namespace rowq::cli::dashboard {

namespace {

std::vector<std::string> names_to_serve(const GlobalOptions& globals) {
    if (globals.config.empty() || globals.table_given) return {globals.table};
    const auto& config = load_config(globals);
    std::set<std::string> names;
    for (const auto& entry : config.tables) names.insert(entry.first);
    for (const auto& entry : config.routes) names.insert(entry.table);
    for (const auto& entry : config.subscriptions) names.insert(entry.table);
    for (const auto& entry : config.relays) names.insert(entry.table);
    for (const auto& entry : config.limits) names.insert(entry.table);
    for (const auto& entry : config.schedules) names.insert(entry.table);
    const bool names_a_default = globals.table != GlobalOptions().table;
    if (names.empty() || names_a_default) names.insert(globals.table);
    return {names.begin(), names.end()};
}

// The pool connects on demand. It has room for three busy tables, so that two whose queries hang
// still leave connections for the others.
std::size_t shared_pool_size(std::size_t tables) {
    return LazyAdmin::max_operations * std::min<std::size_t>(tables, 3);
}

} // namespace

ServedTables::ServedTables(const GlobalOptions& globals, const RedactionOptions& redaction)
    : names_(names_to_serve(globals)),
      broker_(
          without_file_creation(globals.db), broker_options(globals)
                                                 .pool_size(shared_pool_size(names_.size()))
                                                 .connect_timeout(std::chrono::seconds(5))) {
    for (const auto& name : names_) {
        auto own = globals;
        own.table = name;
        // Tables are described concurrently, so they must not share this cache.
        own.described_tables = std::make_shared<GlobalOptions::Descriptions>();
        tables_.try_emplace(name, broker_, own, redaction);
    }
    default_ = contains(globals.table) ? globals.table : names_.front();
}

ServedTable& ServedTables::find(const std::optional<std::string>& name) {
    const auto found = tables_.find(name.value_or(default_));
    if (found != tables_.end()) return found->second;
    throw ApiError(
        404, "unknown_table",
        fmt::format(
            "the dashboard has no table \"{}\"; choose one of {}", name.value_or(""),
            fmt::join(names_, ", ")));
}

} // namespace rowq::cli::dashboard
