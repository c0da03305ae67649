#include "core/engine/publish/column_values.hpp"

#include "core/foundation/base/json_object.hpp"
#include "core/foundation/base/uuid.hpp"
#include "core/foundation/base/value_conversions.hpp"
#include "core/storage/sql/text.hpp"

#include <rowq/internal/checks.hpp>

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace rowq::detail {

namespace {

[[noreturn]] void reject_value(std::string_view column, std::string_view why) {
    throw Error(
        ErrorCode::invalid_config,
        fmt::format("the push cannot set column \"{}\": {}", column, why));
}

// What to do instead of setting a column with this role by name. Empty if that is allowed.
std::string_view instead_of_setting(Role role) {
    switch (role) {
    case Role::id:
    case Role::kind:
    case Role::partition_key:
    case Role::created_at:
    case Role::order_by:
    case Role::header_column:
    case Role::data: return {};
    case Role::queue: return "name the queue instead (--queue)";
    case Role::priority: return "use the priority option (--priority)";
    case Role::due_at: return "use the delay option (--delay)";
    case Role::headers: return "use the headers option (--header)";
    case Role::unique_key: return "push a unique job instead (--unique-key)";
    case Role::payload: return "pass the value as the job's payload";
    default: return "rowq maintains it, so leave it out";
    }
}

} // namespace

// Bytes are refused even if they happen to be text, so that the first push shows the mistake.
void check_payload(const TableSpec& table, const Value& payload) {
    if (!table.as_declared().has_text_payload) return;
    const auto* text = std::get_if<std::string>(&payload);
    if (std::holds_alternative<Bytes>(payload) || (text != nullptr && !is_text_id(*text)))
        throw Error(
            ErrorCode::publish,
            "the payload is binary, but the table's payload column is text: create the table with "
            "StandardTableOptions::binary_payload or \"rowq init --with binary-payload\", or encode "
            "the payload as UTF-8 without zero bytes");
}

ColumnValues::ColumnValues(
    const TableSpec& table, std::string_view queue, const PushOptions& options, std::size_t jobs)
    : table_(table),
      row_mode_(!table.has(Role::payload)),
      shape_{
          .priority = options.priority.has_value(),
          .due_at = options.delay || options.due_at,
          .partition_key = options.partition_key.has_value(),
          .id = !table.find(Role::id)->generated} {
    if (const auto traced = headers_with_trace(options))
        split_headers(*traced, queue);
    else if (options.headers)
        split_headers(options.headers.value(), queue);
    for (const auto& [name, value] : options.columns) {
        check_settable(name);
        set(name, value);
    }
    if (options.kind && !is_text_id(*options.kind))
        throw Error(ErrorCode::invalid_config, "a kind must be UTF-8 text without zero bytes");
    if (options.kind) set(table.column(Role::kind), *options.kind);
    if (id_ && jobs > 1)
        reject_value(table.column(Role::id), "several jobs would have the same id");
    if (shape_.columns.empty()) return;
    // A column may also have been given by its own option. set() rejects a difference.
    if (options.partition_key)
        set(table.column(Role::partition_key), Value(std::string(*options.partition_key)));
    if (options.priority) set(table.column(Role::priority), *options.priority);
}

// A trace context often comes from the environment, so one that cannot be stored is no error.
std::optional<std::string> ColumnValues::headers_with_trace(const PushOptions& options) const {
    if (options.trace.traceparent.empty()) return std::nullopt;
    const auto has_room_for = [&](const std::string& name) {
        if (!table_.is_header_column(name)) return table_.has(Role::headers);
        return !options.columns.contains(name) && !is_supplied_by_row(*table_.find_named(name));
    };
    const auto trace = options.trace.sanitized();
    if (trace.traceparent.empty() || !has_room_for("traceparent")) return std::nullopt;
    auto members = options.headers ? split_json_object(options.headers.value()) : JsonMembers();
    if (!members) return std::nullopt; // split_headers() reports it
    std::erase_if(*members, [](const JsonMember& member) {
        return member.name == "traceparent" || member.name == "tracestate";
    });
    members->push_back({"traceparent", quote_json(trace.traceparent)});
    if (!trace.tracestate.empty() && has_room_for("tracestate"))
        members->push_back({"tracestate", quote_json(trace.tracestate)});
    return join_json_object(*members);
}

bool ColumnValues::is_supplied_by_row(const TableColumn& column) const {
    return row_mode_ && in_row(column.role) && !column.generated;
}

void ColumnValues::split_headers(const std::string& text, std::string_view queue) {
    auto members = split_json_object(text);
    if (!members) throw Error(ErrorCode::header, "headers must be a JSON object");
    for (const auto& member : *members) {
        if (!table_.is_header_column(member.name)) {
            if (table_.has(Role::headers)) continue;
            throw Error(
                ErrorCode::invalid_config,
                fmt::format(
                    "the header \"{}\" cannot be stored: the table's description has neither a "
                    "headers column nor a header column of that name",
                    member.name));
        }
        if (member.name != table_.filter_column())
            set(member.name, column_value(member));
        else if (as_text(column_value(member)) != queue)
            reject_value(member.name, "it is the queue column, and the header names another queue");
    }
    const auto moved = std::erase_if(
        *members, [&](const auto& member) { return table_.is_header_column(member.name); });
    headers_ = moved == 0 ? text : join_json_object(*members);
    shape_.headers = true;
}

// Ignores case, as MySQL and SQLite do in column names.
void ColumnValues::check_settable(const std::string& name) const {
    for (const auto& column : table_.columns()) {
        if (sql::lower(column.name) != sql::lower(name)) continue;
        if (const auto instead = instead_of_setting(column.role); !instead.empty())
            reject_value(name, fmt::format("it has the role {}; {}", column.role_name(), instead));
        if (table_.find_named(name) == nullptr)
            reject_value(
                name, fmt::format("spell it \"{}\", as the description does", column.name));
    }
}

void ColumnValues::set(const std::string& name, Value value) {
    const auto* column = table_.find_named(name);
    const bool is_id = column != nullptr && column->role == Role::id;
    if (column != nullptr && !is_id && is_supplied_by_row(*column))
        reject_value(name, "the job's row already supplies it");
    if (const auto* time = std::get_if<Timestamp>(&value); time != nullptr && column != nullptr)
        value = column->time.encode(*time);
    const auto index =
        static_cast<std::size_t>(std::ranges::find(shape_.columns, name) - shape_.columns.begin());
    if (is_id ? id_.has_value() : index < extra_.size()) {
        if (as_text(is_id ? *id_ : extra_[index]) != as_text(value))
            reject_value(name, "it is given twice, with different values");
    } else if (is_id) {
        shape_.id = true;
        id_ = std::move(value);
    } else {
        shape_.columns.push_back(name);
        extra_.push_back(std::move(value));
    }
}

Value ColumnValues::job_id(Value given) const {
    if (!table_.id_format()) {
        const auto* text = std::get_if<std::string>(&given);
        if (text != nullptr && !is_text_id(*text))
            throw Error(ErrorCode::publish, "a text id must be UTF-8 text without zero bytes");
        return given;
    }
    const auto text = as_text(given).value_or("");
    const auto bytes = text.empty() ? generate_uuid() : parse_uuid(text).value_or(Bytes());
    if (bytes.size() != uuid_size)
        throw Error(
            ErrorCode::publish,
            "the id is not the text of a UUID: correct it, or omit it to get a random one");
    return format_uuid(as_chars(bytes));
}

// The id is the first column of every description.
std::vector<Value> ColumnValues::of_job(std::vector<Value> encoded) const {
    std::size_t bytes = 0;
    for (const auto& value : encoded) bytes += size_of(value) - sizeof value;
    check_payload_size(bytes);
    if (!row_mode_) check_payload(table_, encoded.at(0));
    if (!row_mode_ && !shape_.id && extra_.empty()) return encoded;
    std::vector<Value> values;
    if (shape_.id)
        values.push_back(job_id(id_.value_or(row_mode_ ? std::move(encoded.at(0)) : Value())));
    if (row_mode_) {
        std::size_t member = 0;
        for (const auto& column : table_.columns()) {
            if (!in_row(column.role)) continue;
            auto& value = encoded.at(member++);
            if (column.role != Role::id && !column.generated) values.push_back(std::move(value));
        }
    } else {
        values.push_back(std::move(encoded.at(0)));
    }
    values.insert(values.end(), extra_.begin(), extra_.end());
    return values;
}

} // namespace rowq::detail
