// Checks column types and nullability, and formats the resulting messages.
#include "sql/type_check.hpp"

#include <algorithm>

namespace rowq::detail::sql {

namespace {

// Removes the length or precision: "character varying(36)" becomes "character varying".
std::string without_length(std::string_view type) {
    const auto open = type.find('('), close = type.find(')');
    if (open == std::string_view::npos || close == std::string_view::npos) return std::string(type);
    return std::string(type.substr(0, open)).append(type.substr(close + 1));
}

bool is_one_of(std::string_view type, TypeCheck::Types types) {
    return std::find(types.begin(), types.end(), type) != types.end();
}

} // namespace

void TypeCheck::need(Role role, Types types, std::string_view words) {
    const auto* column = find(role);
    if (column != nullptr && !is_one_of(without_length(column->type), types))
        add(*column, role, "is " + column->type, words);
}

void TypeCheck::need_exactly(Role role, Types types, std::string_view words) {
    const auto* column = find(role);
    if (column != nullptr && !is_one_of(column->type, types))
        add(*column, role, "is " + column->type, words);
}

void TypeCheck::need_nullable(Role role) {
    const auto* column = find(role);
    if (column != nullptr && !column->nullable)
        add(*column, role, "is declared NOT NULL", "a column that may be NULL");
}

void TypeCheck::need_not_null(Role role) {
    const auto* column = find(role);
    if (column != nullptr && column->nullable)
        add(*column, role, "may be NULL", "a column that is declared NOT NULL");
}

const CatalogColumn* TypeCheck::find(Role role) const {
    return table_.has(role) ? catalog_.find(table_.column(role)) : nullptr;
}

void TypeCheck::add(
    const CatalogColumn& column, Role role, std::string_view found, std::string_view words) {
    std::string text = "column \"" + column.name + "\" ";
    text.append(found).append("; the role ").append(to_string(role));
    problems.push_back(text.append(" needs ").append(words));
}

} // namespace rowq::detail::sql
