// Parses catalog query results and chooses the indexes that claims use.
#include "core/storage/sql/schema/catalog.hpp"

#include "core/foundation/base/value_conversions.hpp"
#include "core/storage/sql/claims/custom_sql.hpp"
#include "core/storage/sql/text.hpp"

#include <algorithm>
#include <array>
#include <functional>
#include <utility>

namespace rowq::detail::sql {

namespace {

std::string text_of(const Value& value) {
    const auto* text = std::get_if<std::string>(&value);
    return text == nullptr ? std::string() : *text;
}

bool flag_of(const Value& value) {
    if (const auto* flag = std::get_if<bool>(&value)) return *flag;
    const auto* number = std::get_if<std::int64_t>(&value);
    return number != nullptr && *number != 0;
}

// Normalizes a condition for comparison: lower case, without casts, quotes, brackets or spaces.
std::string normalized(std::string_view condition) {
    std::string text = lower(condition);
    for (auto cast = text.find("::"); cast != std::string::npos; cast = text.find("::", cast)) {
        const auto end =
            text.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789_[].\"", cast + 2);
        text.erase(cast, end - cast);
        if (text.compare(cast, 8, " varying") == 0) text.erase(cast, 8);
    }
    std::erase_if(text, [](char c) {
        return std::string_view(" \t\r\n()\"`[];").find(c) != std::string_view::npos;
    });
    constexpr std::string_view any = "=anyarray"; // PostgreSQL's spelling of IN
    if (const auto at = text.find(any); at != std::string::npos) text.replace(at, any.size(), "in");
    return text;
}

// Splits a condition at each AND and normalizes the parts.
std::vector<std::string> terms_of(std::string_view condition) {
    std::vector<std::string> terms;
    const std::string text = lower(condition);
    for (std::size_t start = 0; start < text.size();) {
        const auto end = std::min(text.find(" and ", start), text.size());
        terms.push_back(normalized(text.substr(start, end - start)));
        start = end + std::string_view(" and ").size();
    }
    return terms;
}

// The normalized condition that a pending job meets in the column `marker`.
std::string pending_term(const TableSpec& table, Role marker) {
    const std::string& name = table.column(marker);
    if (marker != Role::status) return normalized(name + " is null");
    return normalized(name + is_one_of(table.values(Status::pending)));
}

// True if the index covers all pending jobs. A partial index may exclude only other rows.
bool holds_pending_jobs(const TableSpec& table, const CatalogIndex& index) {
    std::vector<std::string> implied{table.condition()};
    for (const Role marker : {Role::status, Role::processed_at, Role::failed_at}) {
        if (marker == Role::failed_at && table.dead_head_blocks()) continue;
        if (table.has(marker)) implied.push_back(pending_term(table, marker));
    }
    if (table.reads_by_key() && table.key_access() != KeyAccess::null_key)
        implied.push_back(table.column(Role::partition_key) + " is not null");
    return holds_rows(index, joined(implied, " and "));
}

// Returns the columns, in normalized() form, that have one value in all pending jobs.
std::vector<std::string> fixed_columns(const Dialect& dialect, const TableSpec& table) {
    auto fixed = columns_fixed_by_filter(dialect, table);
    for (const Role marker : table.finish_markers()) {
        if (marker == Role::status || dialect.index_features().ordered_after_null)
            fixed.push_back(normalized(table.column(marker)));
    }
    return fixed;
}

// InnoDB appends the primary key to each index, and SQLite the rowid.
std::vector<std::string> key_columns(const Catalog& catalog, const CatalogIndex& index) {
    auto columns = index.columns;
    for (const auto& other : catalog.indexes) {
        if (index.complete && (other.name == "PRIMARY" || other.name == "(rowid)"))
            columns.insert(columns.end(), other.columns.begin(), other.columns.end());
    }
    return columns;
}

// Among the `eligible` indexes on the queue columns followed by `order`, chooses the most
// selective. Columns that are constant in pending jobs may appear anywhere before `order`.
IndexChoice choose_index(
    const Dialect& dialect, const TableSpec& table, const Catalog& catalog,
    const std::vector<Role>& order, const std::function<bool(const CatalogIndex&)>& eligible) {
    std::vector<std::string> wanted = table.indexed_queue_columns();
    const std::size_t prefix = wanted.size();
    for (const Role role : order) {
        if (role == Role::priority && !table.sorts_by_priority()) continue;
        if (table.has(role)) wanted.push_back(table.column(role));
    }
    auto fixed = fixed_columns(dialect, table);
    if (needs_status_predicate(dialect, table) && std::ranges::count(order, table.order_role()) > 0)
        std::erase(fixed, normalized(table.column(Role::status)));
    IndexChoice best;
    int best_filters = -1;
    for (const auto& index : catalog.indexes) {
        std::size_t matched = 0;
        int filters = 0;
        // A partial index is assumed to skip finished jobs, unless the table has a status.
        auto missing = table.finish_markers();
        std::erase_if(missing, [&](Role marker) {
            return marker == Role::status
                       ? std::ranges::count(
                             terms_of(index.predicate), pending_term(table, marker)) > 0
                       : !index.predicate.empty();
        });
        for (const auto& column : key_columns(catalog, index)) {
            if (matched < wanted.size() && column == wanted[matched]) {
                ++matched;
                continue;
            }
            if (matched > prefix || std::ranges::count(fixed, normalized(column)) == 0) break;
            ++filters;
            // To skip finished FIFO groups, an index needs the marker before the group column.
            if (!table.scans_fifo_groups() || matched < prefix)
                std::erase_if(missing, [&](Role marker) { return table.column(marker) == column; });
        }
        if (matched < wanted.size() || !eligible(index)) continue;
        if (std::pair(missing.empty(), filters) <= std::pair(best.skips_finished, best_filters))
            continue;
        best = {&index, missing.empty()};
        best_filters = filters;
    }
    return best;
}

// MariaDB and SQLite report a NULL default as text.
std::optional<std::string> default_of(const Value& value) {
    const auto text = as_text(value);
    return text == "NULL" || (text && text->starts_with("NULL::")) ? std::nullopt : text;
}

} // namespace

const CatalogColumn* Catalog::find(std::string_view column) const noexcept {
    const auto found = std::find_if(
        columns.begin(), columns.end(), [&](const auto& c) { return c.name == column; });
    return found == columns.end() ? nullptr : &*found;
}

// The constraints of a parent do not cover its children.
bool Catalog::is_unique(const std::vector<std::string>& names) const {
    const auto is_named = [&](const auto& column) { return std::ranges::count(names, column) > 0; };
    return kind != TableKind::parent && std::ranges::any_of(unique_keys, [&](const auto& key) {
               return std::ranges::all_of(key, is_named);
           });
}

bool Catalog::is_in_unique_key(std::string_view column) const {
    return std::ranges::any_of(
        unique_keys, [&](const auto& key) { return std::ranges::count(key, column) > 0; });
}

Catalog read_catalog(
    const std::vector<Value>& columns, std::size_t column_width, const std::vector<Value>& indexes,
    std::size_t index_width, const TableSpec* table) {
    Catalog catalog;
    for (std::size_t i = 0; column_width >= 5 && i + column_width <= columns.size();
         i += column_width) {
        catalog.columns.push_back(
            {text_of(columns[i]), text_of(columns[i + 1]), flag_of(columns[i + 2]),
             flag_of(columns[i + 3]), default_of(columns[i + 4])});
        if (const auto bytes = column_width > 5 ? as_integer(columns[i + 5]) : std::nullopt)
            catalog.columns.back().max_character_bytes = static_cast<std::size_t>(*bytes);
    }
    bool cut = false;
    for (std::size_t i = 0; index_width >= 5 && i + index_width <= indexes.size();
         i += index_width) {
        const std::string name = text_of(indexes[i]);
        if (catalog.indexes.empty() || catalog.indexes.back().name != name) {
            catalog.indexes.push_back({name, {}, text_of(indexes[i + 4])});
            cut = false;
        }
        const std::string column = text_of(indexes[i + 2]);
        const bool descends = flag_of(indexes[i + 3]);
        catalog.indexes.back().all_columns.push_back(column);
        if (descends) catalog.indexes.back().descending.push_back(column);
        const auto* described = table != nullptr ? table->find_named(column) : nullptr;
        cut = cut || std::holds_alternative<Null>(indexes[i + 2]) ||
              descends != (described != nullptr && table->descends(described->role));
        catalog.indexes.back().complete = !cut;
        if (!cut) catalog.indexes.back().columns.push_back(column);
    }
    return catalog;
}

IndexChoice choose_claim_index(
    const Dialect& dialect, const TableSpec& table, const Catalog& catalog) {
    // The index need not include the id after another column: ties are rare and cheap to sort.

    return choose_index(
        dialect, table, catalog, {Role::priority, table.order_role()},
        [&](const CatalogIndex& index) { return holds_pending_jobs(table, index); });
}

IndexChoice choose_status_index(
    const Dialect& dialect, const TableSpec& table, const Catalog& catalog) {
    return choose_index(dialect, table, catalog, {}, [](const CatalogIndex& index) {
        return index.predicate.empty();
    });
}

IndexChoice choose_lease_index(
    const Dialect& dialect, const TableSpec& table, const Catalog& catalog) {
    if (table.writes_running()) return choose_status_index(dialect, table, catalog);
    std::string leased = table.column(Role::locked_until) + " is not null";
    if (table.keeps_locked_at()) leased += " and " + table.column(Role::processed_at) + " is null";
    return choose_index(
        dialect, table, catalog, {Role::locked_until}, [&](const CatalogIndex& index) {
            return index.predicate.empty() || normalized(index.predicate) == normalized(leased);
        });
}

bool needs_status_predicate(const Dialect& dialect, const TableSpec& table) {
    return table.has_several_pending() && dialect.index_features().partial;
}

bool holds_rows(const CatalogIndex& index, std::string_view condition) {
    const auto implied = terms_of(condition);
    return std::ranges::all_of(terms_of(index.predicate), [&](const auto& term) {
        return std::ranges::count(implied, term) > 0;
    });
}

std::vector<std::string> columns_fixed_by_filter(const Dialect& dialect, const TableSpec& table) {
    const bool nulls = dialect.index_features().ordered_after_null;
    std::vector<std::string> fixed;
    constexpr std::array<std::string_view, 5> complex{"or", "xor", "(", "case", "between"};
    std::vector<std::vector<std::string>> terms(1);
    for (const auto token : fragment_tokens(dialect, table.condition())) {
        auto word = lower(token);
        if (std::ranges::count(complex, word) > 0) return fixed;
        if (word == "and")
            terms.emplace_back();
        else if (!is_blank_token(word))
            terms.back().push_back(std::move(word));
    }
    for (const auto& term : terms) {
        if (term.size() != 3) continue;
        const auto& value = term[2];
        const bool constant =
            value.find_first_of("'0123456789") == 0 || value == "true" || value == "false";
        if ((term[1] == "=" && constant) || (nulls && term[1] == "is" && value == "null"))
            fixed.push_back(normalized(term[0]));
    }
    return fixed;
}

std::string select_if_ids_are_reused(
    const Dialect& dialect, const TableSpec& table, const Catalog& catalog) {
    const auto* id = catalog.find(table.column(Role::id));
    if (!dialect.capabilities().reuses_row_ids || id == nullptr || id->default_value != "identity")
        return {};
    return "SELECT 1 FROM " + (table.schema().empty() ? "" : dialect.quote(table.schema()) + ".") +
           "sqlite_master WHERE name = " + literal(table.relation()) +
           " COLLATE NOCASE AND sql NOT LIKE '%AUTOINCREMENT%'";
}

} // namespace rowq::detail::sql
