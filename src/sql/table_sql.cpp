// The column expressions that all dialects share.
#include "sql/table_sql.hpp"

namespace rowq::detail::sql {

const Catalog& TableSql::no_catalog() {
    static const Catalog none;
    return none;
}

bool TableSql::nullable(Role role) const {
    const auto* found = has(role) ? catalog.find(table.column(role)) : nullptr;
    return found != nullptr && found->nullable;
}

std::string_view TableSql::list_suffix(Role role) const {
    const auto* found = catalog.find(table.column(role));
    return found == nullptr ? "" : dialect.list_suffix(found->type);
}

std::string TableSql::as_text(const std::string& expression) const {
    return "CAST(" + expression + " AS " + std::string(dialect.text_type()) + ")";
}

std::string TableSql::hinted(const CatalogIndex* index) const {
    if (index == nullptr || !dialect.index_features().hints) return name;
    return name + " FORCE INDEX (" + dialect.quote(index->name) + ")";
}

std::string TableSql::hinted_if_skewed(const IndexChoice& choice) const {
    return has(Role::processed_at) || !table.condition().empty() ? hinted(choice.index) : name;
}

bool TableSql::scans_by_priority() const {
    return has(Role::priority) && has(Role::retry_after) && !nullable(Role::priority) &&
           claim_index().index != nullptr;
}

std::vector<TableSql::SortColumn> TableSql::sort_columns() const {
    std::vector<SortColumn> columns;
    for (const auto& [role, cursor] :
         {std::pair(Role::priority, Parameter::cursor_priority),
          std::pair(Role::retry_after, Parameter::cursor_retry_after),
          std::pair(Role::id, Parameter::cursor_id)}) {
        if (has(role)) columns.push_back({role, column(role), cursor});
    }
    return columns;
}

std::string TableSql::claim_order() const {
    std::vector<std::string> names;
    for (const auto& each : sort_columns()) names.push_back(each.name);
    return joined(names, ", ");
}

std::string TableSql::set_next_attempt() const {
    return column(Role::attempt) + " = " + next_attempt();
}

// "+ 0" converts text to a number. SQLite would otherwise rank any text above the limit.
std::string TableSql::next_attempt() const {
    const std::string attempt = column(Role::attempt);
    return "CASE WHEN " + attempt + " + 0 >= 2147483647 THEN 2147483647 ELSE COALESCE(" + attempt +
           ", 1) + 1 END";
}

// Assigns attempt before locked_until, because on MySQL later assignments see the new values.
Sql TableSql::set_lease() const {
    const std::string lease = column(Role::locked_until);
    Sql expiry = lease + " = " + Parameter::expiry;
    if (!has(Role::attempt)) return expiry;
    if (!table.has_crash_marker()) return set_next_attempt() + ", " + expiry;
    const std::string attempt = column(Role::attempt);
    return attempt + " = CASE WHEN " + lease + " IS NOT NULL AND " + attempt +
           " + 0 >= " + Parameter::suspect_threshold + " THEN " + attempt + " ELSE " +
           next_attempt() + " END, " + expiry;
}

ResultColumn TableSql::crashed_attempt() const {
    return {
        "CASE WHEN " + column(Role::locked_until) + " IS NOT NULL THEN " + column(Role::attempt) +
            " END",
        Output::crashed_attempt};
}

std::string TableSql::lock_key() const {
    std::vector<std::string> parts;
    for (const auto& part : table.lock_key()) {
        if (part.is_column)
            parts.push_back("COALESCE(" + as_text(dialect.quote(part.text)) + ", '')");
        else
            parts.push_back(literal(part.text));
    }
    return joined(parts, " || ");
}

ResultColumns TableSql::job_columns(bool counted, bool with_token) const {
    ResultColumns columns{{id, Output::id}};
    if (has(Role::attempt)) {
        const std::string attempt = column(Role::attempt);
        columns.push_back(
            {counted ? attempt + " - 1" : "COALESCE(" + attempt + ", 1)", Output::attempt});
    }
    if (with_token) columns.push_back({column(Role::locked_until), Output::token});
    if (has(Role::headers)) columns.push_back({column(Role::headers), Output::headers});
    if (table.all_groups()) columns.push_back(group_column());
    if (table.keyed())
        columns.push_back({as_text(column(Role::partition_key)), Output::partition_key});
    if (has(Role::payload)) {
        columns.push_back({column(Role::payload), Output::payload});
    } else {
        for (const auto& each : table.row_columns())
            columns.push_back({dialect.quote(each), Output::data});
    }
    return columns;
}

ResultColumn TableSql::group_column() const {
    return {column(Role::queue), table.ordered_by_key() ? Output::partition_key : Output::queue};
}

ResultColumns TableSql::with_sort_key(ResultColumns columns) const {
    if (has(Role::priority)) columns.push_back({column(Role::priority), Output::priority});
    if (has(Role::retry_after)) columns.push_back({column(Role::retry_after), Output::retry_after});
    return columns;
}

} // namespace rowq::detail::sql
