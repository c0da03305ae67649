#include "core/storage/query/json_columns.hpp"

#include "core/foundation/base/json_object.hpp"
#include "core/foundation/base/uuid.hpp"
#include "core/foundation/base/value_conversions.hpp"
#include "core/storage/query/bind.hpp"
#include "core/storage/sql/dialect.hpp"
#include "core/storage/sql/mysql/catalog.hpp"
#include "core/storage/sql/schema/column_types.hpp"
#include "core/storage/sql/states/unique_slots.hpp"

#include <rowq/table.hpp>

#include <fmt/format.h>

#include <algorithm>
#include <cmath>

namespace rowq::detail::query {

namespace {

std::string base64(const Bytes& bytes) {
    constexpr std::string_view digits =
        "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    std::string text;
    for (std::size_t start = 0; start < bytes.size(); start += 3) {
        const std::size_t count = std::min<std::size_t>(3, bytes.size() - start);
        std::size_t bits = 0;
        for (std::size_t i = 0; i < count; ++i)
            bits |= std::to_integer<std::size_t>(bytes[start + i]) << (16 - 8 * i);
        for (std::size_t i = 0; i < 4; ++i)
            text += i <= count ? digits[(bits >> (18 - 6 * i)) & 63U] : '=';
    }
    return text;
}

// Converts a column's value to JSON text.
struct ToJson {
    ValueKind kind;

    std::string operator()(Null) const { return "null"; }
    std::string operator()(bool truth) const { return truth ? "true" : "false"; }
    std::string operator()(std::int64_t number) const {
        if (kind == ValueKind::boolean && (number == 0 || number == 1)) return (*this)(number == 1);
        return std::to_string(number);
    }
    std::string operator()(double number) const {
        if (std::isnan(number)) return quote_json("NaN");
        if (std::isinf(number)) return quote_json(number > 0 ? "Infinity" : "-Infinity");
        return kind == ValueKind::float32 ? fmt::to_string(static_cast<float>(number))
                                          : fmt::to_string(number);
    }
    std::string operator()(Timestamp time) const {
        const auto text = format_timestamp(time);
        const auto date = text.substr(0, 10);
        return quote_json(kind == ValueKind::date ? date : date + 'T' + text.substr(11) + 'Z');
    }
    std::string operator()(const Bytes& bytes) const {
        if (kind == ValueKind::json && is_valid_json(as_chars(bytes)))
            return std::string(as_chars(bytes));
        return quote_json(
            kind == ValueKind::uuid_bytes ? format_uuid(as_chars(bytes)) : base64(bytes));
    }
    std::string operator()(const std::string& text) const {
        if ((kind == ValueKind::json || kind == ValueKind::number) && is_valid_json(text))
            return text;
        const auto time = kind == ValueKind::time ? parse_timestamp(text) : std::nullopt;
        return time ? (*this)(*time) : quote_json(text);
    }
};

std::string with_header_columns(
    std::string_view stored, std::span<const JsonColumn> columns, std::span<const Value> values) {
    auto headers = split_json_object(stored).value_or(JsonMembers());
    const auto named = [](std::string_view name) {
        return [name](const auto& header) { return header.name == name; };
    };
    for (std::size_t i = 0; i < columns.size(); ++i) {
        const auto& column = columns[i];
        const bool is_null = std::holds_alternative<Null>(values[i]);
        auto json = is_null ? quote_json("") : std::visit(ToJson{column.kind}, values[i]);
        if (column.is_implicit) {
            const auto displaced = column_header_prefix + column.name;
            std::erase_if(headers, named(displaced));
            if (std::ranges::any_of(headers, named(column.name))) {
                headers.push_back({displaced, std::move(json)});
                continue;
            }
        }
        if (is_null) continue;
        std::erase_if(headers, named(column.name));
        headers.push_back({column.name, std::move(json)});
    }
    return join_json_object(headers);
}

} // namespace

JsonColumns find_json_columns(
    db::Database& database, const TableSpec& table, const sql::Catalog& catalog) {
    const auto& dialect = sql::dialect_for(database.kind());
    std::vector<Value> json_names;
    if (database.server().kind == db::Kind::mariadb)
        json_names = fetch(database, sql::mariadb_json_columns(table), {}).values;
    JsonColumns found;
    for (const auto& column : catalog.columns) {
        if (column.computed && column.name == sql::generated_queue_column) continue;
        const auto* described = table.find_named(column.name);
        const Role role = described != nullptr ? described->role : Role::data;
        JsonColumn json{
            column.name, sql::value_kind(column), in_row(role) || role == Role::payload};
        if (is_time(role)) json.kind = ValueKind::time;
        if (role == Role::headers ||
            (!json_names.empty() &&
             std::ranges::count(json_names, Value(dialect.quote(column.name))) > 0))
            json.kind = ValueKind::json;
        json.is_implicit = std::ranges::any_of(table.columns(), [&](const auto& one) {
            return one.is_implicit && one.name == column.name;
        });
        if (table.is_header_column(column.name)) found.headers.push_back(json);
        if (table.row_json()) found.row.push_back(json);
    }
    return found;
}

void read_json_columns(
    const JsonColumns& columns, std::span<const Value> values, Content& content) {
    if (!columns.headers.empty())
        content.headers = with_header_columns(content.headers, columns.headers, values);
    if (columns.row.empty()) return;
    JsonMembers row;
    std::size_t hash = 0;
    for (const auto& column : columns.row) {
        auto json = std::visit(ToJson{column.kind}, values[columns.headers.size() + row.size()]);
        if (column.is_job_data) hash = hash * 1'000'003 + std::hash<std::string>()(json);
        row.push_back({column.name, std::move(json)});
    }
    content.payload = join_json_object(row);
    content.row_json_hash = hash;
}

} // namespace rowq::detail::query
