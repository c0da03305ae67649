// The column expressions that all dialects share.
#include "core/storage/sql/table_sql.hpp"

#include "core/foundation/base/never_destroyed.hpp"
#include "core/storage/sql/schema/column_types.hpp"

#include <algorithm>

namespace rowq::detail::sql {

const Catalog& TableSql::no_catalog() {
    static const auto& none = never_destroyed<Catalog>();
    return none;
}

bool TableSql::nullable(Role role) const {
    const auto* found = find(role);
    return found != nullptr && found->nullable;
}

std::string TableSql::status_is(Status status) const {
    return table.has(status) ? column(Role::status) + is_one_of(table.values(status)) : "";
}

Sql TableSql::truncated(Role role, const Sql& text) const {
    const auto* found = find(role);
    auto length = found != nullptr ? declared_length(*found) : std::nullopt;
    if (const auto max = table.max_error_length(); max && role == Role::last_error)
        length = std::min(*max, length.value_or(*max));
    return length ? "SUBSTR(" + text + ", 1, " + std::to_string(*length) + ")" : text;
}

std::string TableSql::queue_name(std::string_view queue_column) const {
    if (table.null_queue().empty()) return dialect.quote(queue_column);
    return "COALESCE(" + dialect.quote(queue_column) + ", " + literal(table.null_queue()) + ")";
}

std::string_view TableSql::list_suffix(Role role) const {
    const auto* found = catalog.find(table.column(role));
    return found == nullptr ? "" : dialect.list_suffix(found->type);
}

std::string TableSql::as_text(const std::string& expression) const {
    return "CAST(" + expression + " AS " + std::string(dialect.text_type()) + ")";
}

std::string TableSql::readable(std::string_view column_name) const {
    if (!table.has_binary_ids() || column_name != table.column(Role::id))
        return dialect.quote(column_name);
    const auto [before, after] = dialect.binary_uuid_syntax().to_text;
    return std::string(before).append(id).append(after);
}

Sql TableSql::binary_ids(Parameter list) const {
    const auto [before, after] = dialect.binary_uuid_syntax().from_list;
    return Sql(before) + list + after;
}

std::string TableSql::hinted(const CatalogIndex* index) const {
    if (index == nullptr || !dialect.index_features().hints) return name;
    return name + " FORCE INDEX (" + dialect.quote(index->name) + ")";
}

std::string TableSql::hinted_if_skewed(const IndexChoice& choice) const {
    const bool skewed = !table.finish_markers().empty() || !table.condition().empty();
    return skewed || table.strict_order() ? hinted(choice.index) : name;
}

bool TableSql::scans_by_priority() const {
    return has(Role::priority) && sorts_by_due_time() && !nullable(Role::priority) &&
           claim_index().index != nullptr;
}

std::vector<TableSql::SortColumn> TableSql::sort_columns() const {
    std::vector<SortColumn> columns;
    const auto add = [&](Role role, Parameter cursor) {
        columns.push_back({role, column(role), cursor});
    };
    if (table.sorts_by_priority()) add(Role::priority, Parameter::cursor_priority);
    if (table.order_role() != Role::id) add(table.order_role(), Parameter::cursor_order);
    add(Role::id, Parameter::cursor_id);
    return columns;
}

std::string TableSql::claim_order() const {
    std::vector<std::string> names;
    for (const auto& each : sort_columns()) names.push_back(each.name);
    return claim_order(std::move(names));
}

std::string TableSql::claim_order(std::vector<std::string> names) const {
    if (table.sorts_by_priority() && table.descends(Role::priority)) names.front() += " DESC";
    return joined(names, ", ");
}

std::string TableSql::set_next_attempt() const {
    return column(Role::attempt) + " = " + next_attempt();
}

std::string TableSql::attempt_number() const {
    const std::string attempt = column(Role::attempt);
    if (table.first_attempt() == 1) return "COALESCE(" + attempt + ", 1)";
    return "COALESCE(CASE WHEN " + attempt + " < 2147483647 THEN " + attempt + " + 1 END, " +
           attempt + ", 1)";
}

// "+ 0" converts text to a number. SQLite would otherwise rank any text above the limit.
std::string TableSql::next_attempt() const {
    const std::string attempt = column(Role::attempt);
    const auto* found = find(Role::attempt);
    const auto max = std::to_string(max_counter(found != nullptr ? *found : CatalogColumn{}));
    return "CASE WHEN " + attempt + " + 0 >= " + max + " THEN " + max + " WHEN " + attempt +
           " + 0 > 0 THEN " + attempt + " + 1 ELSE " + std::to_string(table.first_attempt() + 1) +
           " END";
}

Sql TableSql::set_locked_by() const {
    const auto* found = find(Role::locked_by);
    if (found != nullptr && is_integer(*found))
        return equals(Role::locked_by, Parameter::process_id);
    return equals(Role::locked_by, truncated(Role::locked_by, Parameter::worker));
}

Sql TableSql::set_lease() const {
    return separated(
        {has(Role::attempt) ? set_next_attempt() : "",
         column(Role::locked_until) + " = " + lease_time(Parameter::expiry), set_locked_by(),
         status_is(Status::running),
         equals(Role::started_at, time(Role::started_at, Parameter::now))},
        ", ");
}

ResultColumn TableSql::lease_expired() const {
    return {
        "CASE WHEN " + column(Role::locked_until) + " IS NOT NULL THEN 1 END",
        Output::lease_expired};
}

ResultColumns TableSql::with_crash_marker(ResultColumns columns) const {
    if (table.has_crash_marker()) columns.push_back(lease_expired());
    return columns;
}

std::string TableSql::lock_key() const {
    std::vector<std::string> parts;
    for (const auto& part : table.lock_key()) {
        if (part.is_column)
            parts.push_back("COALESCE(" + as_text(readable(part.text)) + ", '')");
        else
            parts.push_back(literal(part.text));
    }
    return joined(parts, " || ");
}

bool TableSql::needs_incarnation() const {
    const bool has_row_locks = !dialect.capabilities().single_writer;
    return uses(ClaimStrategy::advisory) || (uses(ClaimStrategy::row_lock) && !has_row_locks);
}

std::string TableSql::incarnation() const {
    return has(Role::created_at) ? dialect.stable_text(column(Role::created_at)) : "";
}

Sql TableSql::has_incarnation() const {
    if (!needs_incarnation() || incarnation().empty()) return {};
    return incarnation() + " = " + Parameter::incarnation;
}

RowChange TableSql::update_of(std::initializer_list<Role> written) const {
    const bool changes_key = std::ranges::any_of(written, [&](Role role) {
        return has(role) && catalog.is_in_unique_key(table.column(role));
    });
    return changes_key ? RowChange::removes_key : RowChange::keeps_keys;
}

std::string TableSql::lock_or_skip(RowChange change) const {
    const std::string lock(dialect.row_lock(change));
    return lock.empty() ? lock : lock + " SKIP LOCKED";
}

ResultColumns TableSql::job_columns(bool counted, bool with_token) const {
    ResultColumns columns{{id, Output::id}};
    if (has(Role::attempt)) {
        const std::string before =
            column(Role::attempt) + (table.first_attempt() == 1 ? " - 1" : "");
        columns.push_back({counted ? before : attempt_number(), Output::attempt});
    }
    if (with_token) columns.push_back({column(Role::locked_until), Output::token});
    if (!incarnation().empty()) columns.push_back({incarnation(), Output::incarnation});
    if (has(Role::due_at)) columns.push_back({column(Role::due_at), Output::due_at});
    if (has(Role::created_at) && (!has(Role::due_at) || nullable(Role::due_at)))
        columns.push_back({column(Role::created_at), Output::created_at});
    if (has(Role::headers)) columns.push_back({column(Role::headers), Output::headers});
    if (has(Role::kind)) columns.push_back({as_text(column(Role::kind)), Output::kind});
    if (table.all_fifo_groups()) columns.push_back(group_column());
    if (table.keyed())
        columns.push_back({as_text(column(Role::partition_key)), Output::partition_key});
    if (has(Role::unique_key)) columns.push_back({column(Role::unique_key), Output::unique_key});
    if (const auto* priority = find(Role::priority); priority != nullptr && is_integer(*priority))
        columns.push_back(
            {column(Role::priority) + " + 0", Output::job_priority}); // the sort key has its name
    if (const auto& json = table.json_columns()) {
        for (const auto& each : json->headers)
            columns.push_back({readable(each.name), Output::json_column});
        for (const auto& each : json->row)
            columns.push_back({readable(each.name), Output::json_column});
    }
    if (table.row_json()) return columns;
    if (has(Role::payload)) {
        const auto* found = find(Role::payload);
        const bool may_be_number = dialect.capabilities().dynamic_types && found != nullptr &&
                                   value_kind(*found) == ValueKind::json;
        const std::string payload = column(Role::payload);
        columns.push_back({may_be_number ? as_text(payload) : payload, Output::payload});
    } else {
        for (const auto& each : table.row_columns())
            columns.push_back({readable(each), Output::data});
    }
    return columns;
}

std::vector<std::string> TableSql::data_columns() const {
    std::vector<std::string> names;
    if (has(Role::headers)) names.push_back(table.column(Role::headers));
    if (const auto& json = table.json_columns()) {
        for (const auto& each : json->headers) names.push_back(each.name);
        for (const auto& each : json->row) names.push_back(each.name);
    }
    if (table.row_json()) return names;
    if (has(Role::payload))
        names.push_back(table.column(Role::payload));
    else
        for (const auto& each : table.row_columns()) names.emplace_back(each);
    return names;
}

ResultColumn TableSql::group_column() const {
    return {column(Role::queue), table.ordered_by_key() ? Output::partition_key : Output::queue};
}

ResultColumns TableSql::with_sort_key(ResultColumns columns) const {
    if (table.sorts_by_priority()) columns.push_back({column(Role::priority), Output::priority});
    if (table.order_role() != Role::id)
        columns.push_back({column(table.order_role()), Output::order});
    return columns;
}

} // namespace rowq::detail::sql
