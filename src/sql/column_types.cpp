#include "sql/column_types.hpp"

#include "base/value_conversions.hpp"
#include "sql/text.hpp"

#include <algorithm>
#include <limits>

namespace rowq::detail::sql {

namespace {

// Whether the first word of the column's type is one of `words`.
bool has_type_name(const CatalogColumn& column, std::initializer_list<std::string_view> words) {
    return std::ranges::count(
               words, lower(column.type.substr(0, column.type.find_first_of(" (")))) > 0 &&
           !column.type.ends_with("[]");
}

} // namespace

std::string without_length(std::string_view type) {
    const auto open = type.find('('), close = type.rfind(')');
    if (open == std::string_view::npos || close == std::string_view::npos) return std::string(type);
    return std::string(type.substr(0, open)).append(type.substr(close + 1));
}

std::optional<int> declared_length(const CatalogColumn& column) {
    const auto open = column.type.find('(');
    if (open == std::string::npos) return std::nullopt;
    const auto rest = std::string_view(column.type).substr(open + 1);
    return parse_number<int>(rest.substr(0, rest.find_first_of(",)")));
}

bool is_integer(const CatalogColumn& column) {
    return has_type_name(
        column, {"tinyint", "smallint", "mediumint", "int", "integer", "bigint", "int2", "int4",
                 "int8", "unsigned"});
}

bool is_text(const CatalogColumn& column) {
    return has_type_name(
        column, {"char", "character", "varchar", "nvarchar", "tinytext", "text", "mediumtext",
                 "longtext", "clob", "citext"});
}

ValueKind value_kind(const CatalogColumn& column) {
    if (has_type_name(column, {"json", "jsonb"})) return ValueKind::json;
    if (has_type_name(column, {"boolean", "bool"}) || lower(column.type) == "tinyint(1)")
        return ValueKind::boolean;
    if (has_type_name(column, {"numeric", "decimal", "bigint"})) return ValueKind::number;
    if (column.type == "real") return ValueKind::float32; // SQLite's 64-bit type is "REAL"
    if (has_type_name(column, {"timestamp", "datetime"})) return ValueKind::time;
    if (has_type_name(column, {"date"})) return ValueKind::date;
    return lower(column.type) == "binary(16)" ? ValueKind::uuid_bytes : ValueKind::plain;
}

bool has_uuid_type(const CatalogColumn& column) {
    return has_type_name(column, {"uuid"}) || (is_text(column) && declared_length(column) == 36);
}

bool is_filled_by_database(const CatalogColumn& column) {
    const auto value = lower(column.default_value.value_or("null"));
    return column.computed || (value != "null" && !value.starts_with("null::"));
}

bool is_sequence(const CatalogColumn& column) {
    return column.default_value == "identity" ||
           column.default_value.value_or("").starts_with("nextval(");
}

std::vector<std::string> enum_labels(const CatalogColumn& column) {
    std::vector<std::string> labels;
    const std::string& type = column.type; // enum('a','it''s')
    if (!type.starts_with("enum(")) return labels;
    bool in_label = false;
    for (std::size_t i = 1; i < type.size(); ++i) {
        if (type[i] == '\'') in_label = !in_label;
        if (!in_label) continue;
        if (type[i] == '\'' && type[i - 1] != '\'')
            labels.emplace_back();
        else
            labels.back() += type[i];
    }
    return labels;
}

std::int32_t max_counter(const CatalogColumn& column) {
    const bool is_unsigned = lower(column.type).find("unsigned") != std::string::npos;
    if (has_type_name(column, {"tinyint"})) return is_unsigned ? 255 : 127;
    if (has_type_name(column, {"smallint", "mediumint"}))
        return std::numeric_limits<std::int16_t>::max();
    return std::numeric_limits<std::int32_t>::max();
}

} // namespace rowq::detail::sql
