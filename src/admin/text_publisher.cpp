// Implements rowq::TextPublisher, which fits a push to the table's real columns.
#include "admin/source.hpp"
#include "base/json_object.hpp"
#include "base/uuid.hpp"
#include "base/value_conversions.hpp"
#include "publish/column_values.hpp"
#include "sql/column_types.hpp"
#include "sql/dialect.hpp"

#include <rowq/publisher.hpp>
#include <rowq/text_publisher.hpp>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <span>

namespace rowq::detail::admin { namespace {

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

// A table description, checked against the catalog and completed from it.
class PushTarget {
public:
    // Throws Error `schema` if the table is missing or does not match the description.
    PushTarget(db::Database& database, const Description& description);

    [[nodiscard]] const Description& description() const noexcept { return description_; }

    // Converts text to the column's type. Throws `invalid_config` if the table
    // has no such column.
    [[nodiscard]] Value convert(const std::string& name, Value value) const;

    // For a table without a payload: makes the keys of a JSON object the members of a row-mode
    // description, and returns the members' values of such objects. Both throw `invalid_config`.
    void bind_members(std::string_view first_row);
    [[nodiscard]] std::vector<Value> members_of(std::string_view row, std::size_t index) const;

    // The NOT NULL columns without a default that are not among the `written` ones.
    [[nodiscard]] std::vector<std::string> missing_columns(
        const std::vector<std::string>& written) const;

private:
    [[nodiscard]] const sql::CatalogColumn& find(const std::string& name) const;
    void complete(Column& column, const sql::Dialect& dialect);

    Description description_;
    sql::Catalog catalog_;
    std::vector<std::string> keys_; // of each JSON row, sorted
    std::vector<std::string>
        members_; // the keys, the id and the partition key, in description order
};

PushTarget::PushTarget(db::Database& database, const Description& description)
    : description_(description), catalog_(checked_columns(database, TableSpec(description))) {
    const auto& dialect = sql::dialect_for(database.kind());
    for (auto& column : std::span(description_.columns).first(description_.count))
        complete(column, dialect);
}

void PushTarget::complete(Column& column, const sql::Dialect& dialect) {
    if (column.may_be_missing) return;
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

std::vector<std::string> PushTarget::missing_columns(
    const std::vector<std::string>& written) const {
    std::vector<std::string> missing;
    for (const auto& column : catalog_.columns) {
        if (!column.nullable && !sql::is_filled_by_database(column) &&
            std::ranges::count(written, column.name) == 0)
            missing.push_back(column.name);
    }
    return missing;
}

// Stores invalid UTF-8 or content with NUL bytes as binary. As text, other readers might truncate
// it.
std::vector<Value> encode_payload(std::string content) {
    std::vector<Value> row;
    if (is_utf8(content) && content.find('\0') == std::string::npos)
        row.emplace_back(std::move(content));
    else
        row.emplace_back(DefaultCodec<Bytes>{}.decode(std::move(content)));
    return row;
}

// Called only after the insert has failed, because a trigger might have filled the columns.
void report_missing_columns(const TableSpec& table, const std::vector<std::string>& missing) {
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

// Completes `options`, and calls `send` with a publisher and the function that encodes the jobs.
auto push_text(
    Broker& broker, const Description& description, const std::string& queue, std::size_t count,
    const TextPublisher::Source& jobs, PushOptions& options, const auto& send) {
    const TableSpec table(description);
    const bool is_row = !table.has(Role::payload);
    PushTarget target(*database_of(broker).lock(), description);
    for (auto& [name, value] : options.columns) value = target.convert(name, value);
    if (is_row && count > 0) target.bind_members(jobs(0).value_or("{}"));
    PublisherCore publisher(broker, target.description(), queue, is_row);
    try {
        return send(publisher, [&](std::size_t index) {
            auto job = jobs(index);
            if (is_row) return target.members_of(job.value_or("{}"), index);
            return job ? encode_payload(std::move(*job)) : single_value(Null{});
        });
    } catch (const Error& error) {
        if (error.cause() != ErrorCause::missing_value) throw;
        options.keep_result.reset(); // these are not part of the job's own insert
        options.group = options.after_group = std::nullopt;
        options.after.clear();
        report_missing_columns(
            table, target.missing_columns(publisher.insert_statement(options).columns));
        throw;
    }
}

}} // namespace rowq::detail::admin

namespace rowq {

void TextPublisher::push(
    std::size_t count, const Source& jobs, PushOptions options, const IdSink& ids) const {
    detail::admin::push_text(
        *broker_, detail::Access::description(table_), queue_, count, jobs, options,
        [&](detail::PublisherCore& core, const auto& encode) {
            core.push({}, count, encode, options, ids);
        });
}

std::vector<PushResult> TextPublisher::push_unique(
    std::span<const std::string> keys, const Source& jobs, UniqueOptions options) const {
    return detail::admin::push_text(
        *broker_, detail::Access::description(table_), queue_, keys.size(), jobs, options.push,
        [&](detail::PublisherCore& core, const auto& encode) {
            return core.push_unique({}, keys, encode, options);
        });
}

} // namespace rowq
