#include "job_listing.hpp"

#include "admin/checked_table.hpp"
#include "base/value_conversions.hpp"

#include <nlohmann/json.hpp>

namespace rowq::cli {

detail::Table table_to_list(
    detail::db::Database& database, const detail::Table& table, const std::string& dead_letter) {
    auto checked = detail::admin::checked_table(database, table);
    if (dead_letter.empty() || table.moves_dead_letters_to_queue()) return checked;
    auto other = checked.named(dead_letter);
    detail::admin::require_table(database, other);
    return other;
}

nlohmann::json summary_json(const detail::admin::ListedRow& row) {
    nlohmann::json object{{"id", nullptr}, {"queue", row.queue}, {"state", row.state}};
    if (row.id) std::visit([&](const auto& id) { object["id"] = id; }, *row.id);
    if (row.attempt) object["attempt"] = *row.attempt;
    if (row.due) object["due"] = detail::format_timestamp(*row.due) + "Z";
    if (row.worker) object["worker"] = *row.worker;
    if (row.last_error) object["last_error"] = *row.last_error;
    return object;
}

} // namespace rowq::cli
