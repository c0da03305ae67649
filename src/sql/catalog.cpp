// Parses catalog query results and chooses the indexes that claims use.
#include "sql/catalog.hpp"

#include "sql/custom_sql.hpp"
#include "sql/text.hpp"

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
            text.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789_[]", cast + 2);
        text.erase(cast, end - cast);
    }
    std::erase_if(text, [](char c) {
        return std::string_view(" \t\r\n()\"`[];").find(c) != std::string_view::npos;
    });
    return text;
}

// True if the index covers all unfinished rows. A partial index may exclude only finished ones.
bool holds_unfinished_rows(const Table& table, const CatalogIndex& index) {
    if (index.predicate.empty()) return true;
    const std::string condition = normalized(index.predicate);
    if (!table.condition().empty() && condition == normalized(table.condition())) return true;
    const auto* finished = table.find(Role::processed_at);
    if (finished == nullptr) return false;
    return condition == normalized(finished->name + " is null") ||
           condition == normalized(finished->name + " isnull");
}

// Returns the columns, in normalized() form, that have one value in all unfinished rows:
// processed_at, and those that a custom `where` of the form "a = 'x' AND b IS NULL AND .." fixes.
std::vector<std::string> fixed_columns(const Dialect& dialect, const Table& table) {
    const bool nulls = dialect.index_features().ordered_after_null;
    std::vector<std::string> fixed;
    if (nulls && table.has(Role::processed_at))
        fixed.push_back(normalized(table.column(Role::processed_at)));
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

// Among the `eligible` indexes on the queue columns followed by `order`, chooses the most
// selective. Columns that are constant in unfinished rows may appear anywhere before `order`.
IndexChoice choose_index(
    const Dialect& dialect, const Table& table, const Catalog& catalog,
    const std::vector<Role>& order, const std::function<bool(const CatalogIndex&)>& eligible) {
    std::vector<std::string> wanted;
    if (const auto* queue = table.queue_column()) wanted.push_back(*queue);
    if (table.has(Role::queue)) wanted.push_back(table.column(Role::queue));
    const std::size_t prefix = wanted.size();
    for (const Role role : order) {
        if (table.has(role)) wanted.push_back(table.column(role));
    }
    const auto fixed = fixed_columns(dialect, table);
    IndexChoice best;
    int best_filters = -1;
    for (const auto& index : catalog.indexes) {
        std::size_t matched = 0;
        int filters = 0;
        bool skips = !table.has(Role::processed_at) || !index.predicate.empty();
        for (const auto& column : index.columns) {
            if (matched < wanted.size() && column == wanted[matched]) {
                ++matched;
                continue;
            }
            if (matched > prefix || std::ranges::count(fixed, normalized(column)) == 0) break;
            ++filters;
            // To skip finished FIFO groups, an index needs processed_at before the group column.
            skips = skips || (column == table.column(Role::processed_at) &&
                              (!table.all_groups() || matched < prefix));
        }
        if (matched < wanted.size() || !eligible(index)) continue;
        if (std::pair(skips, filters) <= std::pair(best.skips_finished, best_filters)) continue;
        best = {&index, skips};
        best_filters = filters;
    }
    return best;
}

} // namespace

const CatalogColumn* Catalog::find(std::string_view column) const noexcept {
    const auto found = std::find_if(
        columns.begin(), columns.end(), [&](const auto& c) { return c.name == column; });
    return found == columns.end() ? nullptr : &*found;
}

Catalog read_catalog(
    const std::vector<Value>& columns, std::size_t column_width, const std::vector<Value>& indexes,
    std::size_t index_width) {
    Catalog catalog;
    for (std::size_t i = 0; column_width >= 4 && i + column_width <= columns.size();
         i += column_width)
        catalog.columns.push_back(
            {text_of(columns[i]), text_of(columns[i + 1]), flag_of(columns[i + 2]),
             flag_of(columns[i + 3])});
    bool cut = false;
    for (std::size_t i = 0; index_width >= 5 && i + index_width <= indexes.size();
         i += index_width) {
        const std::string name = text_of(indexes[i]);
        if (catalog.indexes.empty() || catalog.indexes.back().name != name) {
            catalog.indexes.push_back({name, {}, text_of(indexes[i + 4])});
            cut = false;
        }
        cut = cut || std::holds_alternative<Null>(indexes[i + 2]) || flag_of(indexes[i + 3]);
        if (!cut) catalog.indexes.back().columns.push_back(text_of(indexes[i + 2]));
    }
    return catalog;
}

IndexChoice choose_claim_index(const Dialect& dialect, const Table& table, const Catalog& catalog) {
    // The index need not include the id after retry_after: ties are rare and cheap to sort.
    const Role last = table.has(Role::retry_after) ? Role::retry_after : Role::id;
    return choose_index(
        dialect, table, catalog, {Role::priority, last},
        [&](const CatalogIndex& index) { return holds_unfinished_rows(table, index); });
}

IndexChoice choose_lease_index(const Dialect& dialect, const Table& table, const Catalog& catalog) {
    const std::string leased = normalized(table.column(Role::locked_until) + " is not null");
    return choose_index(
        dialect, table, catalog, {Role::locked_until}, [&](const CatalogIndex& index) {
            return index.predicate.empty() || normalized(index.predicate) == leased;
        });
}

} // namespace rowq::detail::sql
