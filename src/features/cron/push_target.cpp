#include "features/cron/push_target.hpp"

#include "core/foundation/base/json_object.hpp"
#include "core/foundation/base/uuid.hpp"
#include "core/foundation/base/value_conversions.hpp"
#include "core/storage/sql/schema/column_types.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <span>

namespace rowq::detail {

namespace {

JsonMembers sorted_row_members(std::string_view row, std::size_t index) {
    auto members = split_json_object(row);
    if (!members)
        throw Error(
            ErrorCode::invalid_config,
            fmt::format(
                "job {} is not a JSON object: the table's description has no payload column, so pass "
                "{{\"COLUMN\": VALUE, ..}} or use --column",
                index + 1));
    std::ranges::sort(*members, {}, &JsonMember::name);
    return std::move(*members);
}

} // namespace

PushTarget::PushTarget(
    const sql::Dialect& dialect, const Description& description, sql::Catalog catalog)
    : description_(description), catalog_(std::move(catalog)) {
    for (auto& column : std::span(description_.columns).first(description_.count))
        complete(column, dialect);
}

void PushTarget::complete(Column& column, const sql::Dialect& dialect) {
    if (catalog_.find(std::string(column.name.view())) == nullptr) return;
    const auto& actual = find(std::string(column.name.view()));
    // The server would round to the nearest second, which delays some jobs and runs others early.
    if (is_time(column.role) && column.format == TimeFormat::timestamp &&
        dialect.time_precision(actual) == 0)
        column.format = TimeFormat::whole_seconds;
    const bool has_default = sql::is_filled_by_database(actual);
    if (column.role == Role::id) {
        if (column.generated && !column.infers_generated) return;
        // MySQL cannot return a UUID that a default has generated.
        const bool database_assigns =
            column.generated && has_default && dialect.capabilities().insert_returning;
        if (!description_.id_format && !database_assigns && sql::has_uuid_type(actual))
            description_.id_format = uuid;
        column.generated = !description_.id_format; // any other id is written only if it is given
    } else if (column.infers_generated && column.role != Role::partition_key) {
        column.generated = has_default;
    }
}

const sql::CatalogColumn& PushTarget::find(const std::string& name) const {
    if (const auto* column = catalog_.find(name)) return *column;
    std::vector<std::string> names;
    for (const auto& column : catalog_.columns) names.push_back(column.name);
    throw Error(
        ErrorCode::invalid_config, fmt::format(
                                       "table {} has no column \"{}\"; its columns are {}",
                                       description_.table.view(), name, fmt::join(names, ", ")));
}

Value PushTarget::convert(const std::string& name, Value value) const {
    const auto& column = find(name);
    const auto kind = sql::value_kind(column);
    const auto* text = std::get_if<std::string>(&value);
    if (text == nullptr) return value;
    if (kind == ValueKind::boolean && (*text == "true" || *text == "false")) return *text == "true";
    if (const auto number = as_integer(value); number && sql::is_integer(column)) return *number;
    if (kind == ValueKind::time && text->find_first_of("TZ+") != std::string::npos) {
        if (const auto time = parse_timestamp(*text)) return *time;
    }
    const bool is_id =
        name == description_.columns.front().name.view(); // the publisher converts it
    if (kind == ValueKind::uuid_bytes && !is_id) {
        const auto bytes = parse_uuid(*text);
        if (bytes && bytes->size() == uuid_size) return *bytes;
    }
    return value;
}

void PushTarget::bind_members(std::string_view first_row) {
    const TableSpec table(description_);
    for (const auto& member : sorted_row_members(first_row, 0)) {
        keys_.push_back(find(member.name).name);
        const auto* described = table.find_named(member.name);
        if (described == nullptr || described->role == Role::header_column ||
            described->role == Role::order_by)
            add_column(description_, Role::data, member.name, false);
        else if (!in_row(described->role))
            throw Error(
                ErrorCode::invalid_config,
                fmt::format(
                    "column \"{}\" has the role {}: leave it out of the JSON object", member.name,
                    described->role_name()));
    }
    for (auto& column : std::span(description_.columns).first(description_.count)) {
        if (!in_row(column.role)) continue;
        members_.emplace_back(column.name.view());
        const bool given = std::ranges::count(keys_, members_.back()) > 0;
        if (given || column.role != Role::id) column.generated = !given;
    }
}

std::vector<Value> PushTarget::members_of(std::string_view row, std::size_t index) const {
    const auto given = sorted_row_members(row, index);
    if (!std::ranges::equal(given, keys_, {}, &JsonMember::name))
        throw Error(
            ErrorCode::invalid_config,
            fmt::format(
                "job {} sets other columns than job 1, so nothing was pushed: use the same keys in each line",
                index + 1));
    std::vector<Value> values;
    for (const auto& name : members_) {
        const auto member = std::ranges::find(given, name, &JsonMember::name);
        if (member == given.end() || member->json == "null")
            values.emplace_back();
        else if (sql::value_kind(find(name)) == ValueKind::json)
            values.emplace_back(member->json);
        else
            values.push_back(convert(name, column_value(*member)));
    }
    return values;
}

std::vector<Value> encode_text_payload(std::string content) {
    std::vector<Value> row;
    if (is_utf8(content) && content.find('\0') == std::string::npos)
        row.emplace_back(std::move(content));
    else
        row.emplace_back(DefaultCodec<Bytes>{}.decode(std::move(content)));
    return row;
}

void PushTarget::report_missing_columns(std::string_view queue, const PushOptions& options) const {
    const TableSpec table(description_);
    const ColumnValues values(table, queue, options, 1);
    const auto written = sql::written_columns(table, values.shape());
    std::vector<std::string> missing;
    for (const auto& column : catalog_.columns) {
        if (!column.nullable && !sql::is_filled_by_database(column) &&
            std::ranges::count(written, column.name, &sql::WrittenColumn::name) == 0)
            missing.push_back(column.name);
    }
    if (missing.empty()) return;
    const bool lacks_id = std::ranges::count(missing, table.column(Role::id)) > 0;
    throw Error(
        ErrorCode::publish,
        fmt::format(
            "nothing was pushed, because NOT NULL columns have no value: add --column {}=VALUE{}",
            fmt::join(missing, "=VALUE --column "),
            lacks_id ? "; for generated UUIDs, describe the id with format = \"uuid\"" : ""))
        .at(table.name(), "");
}

} // namespace rowq::detail
