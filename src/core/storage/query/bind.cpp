// Binds statement parameters and decodes claimed rows.
#include "core/storage/query/bind.hpp"

#include "core/foundation/base/uuid.hpp"
#include "core/foundation/base/value_conversions.hpp"
#include "core/foundation/base/worker_name.hpp"
#include "core/storage/query/json_columns.hpp"
#include "core/storage/sql/schema/column_types.hpp"

#include <rowq/error.hpp>
#include <rowq/internal/database.hpp>
#include <rowq/internal/text.hpp>

#include <nlohmann/json.hpp>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <limits>

namespace rowq::detail::query {

namespace {

Value to_value(const Id& id) { return id.to_value(); }

constexpr Timestamp start_of_year(int year) {
    return std::chrono::sys_days(std::chrono::year(year) / 1 / 1);
}

Value list_or_null(const std::string& list) { return list.empty() ? Value{} : Value{list}; }

// `written` counts the elements of `row->values` that are already bound.
Value argument_of_insert(sql::Parameter parameter, const NewRow* row, std::size_t& written) {
    if (row != nullptr) {
        if (parameter == sql::Parameter::priority) return row->priority;
        if (parameter == sql::Parameter::attempt) return row->attempt;
        if (parameter == sql::Parameter::status) return row->status;
        if (parameter == sql::Parameter::headers) return row->headers;
        if (parameter == sql::Parameter::partition_key) return row->partition_key;
        if (written < row->values.size()) return std::move(row->values[written++]);
    }
    throw Error(ErrorCode::database, "internal error: an insert is missing a column value");
}

const Position& cursor(const Inputs& inputs) {
    if (inputs.cursor != nullptr) return *inputs.cursor;
    throw Error(ErrorCode::database, "internal error: a statement is missing its claim cursor");
}

Value argument(sql::Parameter parameter, const Inputs& inputs, std::size_t& written) {
    switch (parameter) {
    case sql::Parameter::queue: return inputs.queue;
    case sql::Parameter::subscription_queue: return inputs.subscription_queue;
    case sql::Parameter::now: return inputs.now;
    case sql::Parameter::suspects_above: return std::int64_t{inputs.suspects_above};
    case sql::Parameter::crash_mark: return start_of_year(1980);
    case sql::Parameter::first_lease: return start_of_year(1990);
    case sql::Parameter::max_bytes:
        return static_cast<std::int64_t>(std::min<std::uint64_t>(inputs.max_bytes, INT64_MAX));
    case sql::Parameter::released_lease:
        return inputs.released_lease ? *inputs.released_lease : Value{};
    case sql::Parameter::lease_cutoff:
        return std::min(inputs.now, inputs.oldest_lease - Timestamp::duration(1));
    case sql::Parameter::channel: return inputs.channel;
    case sql::Parameter::limit: return inputs.limit;
    case sql::Parameter::id:
        return inputs.row == nullptr ? to_value(inputs.id)
                                     : argument_of_insert(parameter, inputs.row, written);
    case sql::Parameter::token: return inputs.token;
    case sql::Parameter::incarnation: return inputs.incarnation;
    case sql::Parameter::claimed_at: return inputs.claimed_at;
    case sql::Parameter::expiry: return inputs.expiry;
    case sql::Parameter::due_at: return inputs.due_at;
    case sql::Parameter::destination: return inputs.destination;
    case sql::Parameter::ids: return inputs.ids;
    case sql::Parameter::tokens: return inputs.tokens;
    case sql::Parameter::lock: return inputs.lock;
    case sql::Parameter::locks: return inputs.locks;
    case sql::Parameter::chosen_ids: return inputs.chosen_ids;
    case sql::Parameter::version: return inputs.version;
    case sql::Parameter::cursor_priority: return cursor(inputs).priority;
    case sql::Parameter::cursor_order: return cursor(inputs).order;
    case sql::Parameter::cursor_id: return to_value(cursor(inputs).id);
    case sql::Parameter::key: return inputs.key;
    case sql::Parameter::partition_keys: return list_or_null(inputs.partition_keys);
    case sql::Parameter::held_fifo_groups: return list_or_null(inputs.held_fifo_groups);
    case sql::Parameter::priorities: return list_or_null(inputs.priorities);
    case sql::Parameter::excluded_ids: return inputs.excluded ? inputs.excluded->all : Value{};
    case sql::Parameter::skipped_ids: return inputs.excluded ? inputs.excluded->skipped : Value{};
    case sql::Parameter::failed_attempt:
        return inputs.failure != nullptr ? inputs.failure->attempt : Value{};
    case sql::Parameter::last_error:
        return inputs.failure != nullptr ? inputs.failure->last_error : Value{};
    case sql::Parameter::error_entry:
        return inputs.failure != nullptr ? inputs.failure->entry : Value{};
    case sql::Parameter::worker: return worker_name();
    case sql::Parameter::process_id: return std::int64_t{getpid()};
    case sql::Parameter::status:
    case sql::Parameter::partition_key:
    case sql::Parameter::priority:
    case sql::Parameter::attempt:
    case sql::Parameter::headers:
    case sql::Parameter::payload:
    case sql::Parameter::data: return argument_of_insert(parameter, inputs.row, written);
    case sql::Parameter::constant: break;
    }
    throw Error(ErrorCode::database, "internal error: unknown statement parameter");
}

// Reads an invalid attempt counter as 1, so that the job can still run.
int read_attempt(const Value& value) {
    const auto attempt = as_integer(value).value_or(1);
    if (attempt < 1) return 1;
    return attempt > std::numeric_limits<int>::max() ? std::numeric_limits<int>::max()
                                                     : static_cast<int>(attempt);
}

// Text that is not a UUID becomes NULL, which matches no row.
void encode_binary_ids(const sql::Statement& statement, db::Call& call) {
    for (std::size_t i = 0; i < statement.parameters.size(); ++i) {
        const auto parameter = statement.parameters[i];
        if (parameter != sql::Parameter::id && parameter != sql::Parameter::cursor_id) continue;
        auto bytes = parse_uuid(as_text(call.parameters[i]).value_or(""));
        call.parameters[i] = bytes ? Value(std::move(*bytes)) : Value();
    }
}

void read_id(ClaimedRow& row, std::optional<Id> id) {
    row.has_id = id.has_value();
    if (id) row.content.id = std::move(*id);
}

void read_output(
    ClaimedRow& row, sql::Output output, Value& value, const sql::Statement& statement) {
    switch (output) {
    case sql::Output::id: read_id(row, decode_id(statement, value)); break;
    case sql::Output::attempt: row.content.attempt = read_attempt(value); break;
    case sql::Output::lease_expired:
        row.content.lease_expired = !std::holds_alternative<Null>(value);
        break;
    case sql::Output::size:
        row.bytes += static_cast<std::size_t>(as_integer(value).value_or(0));
        break;
    case sql::Output::token: row.token = statement.token_encoding.decode(value); break;
    case sql::Output::incarnation: row.content.incarnation = as_text(value).value_or(""); break;
    case sql::Output::headers: // PHP encodes an empty map as []
        if (auto text = as_text(value); text && *text != "[]")
            row.content.headers = std::move(*text);
        break;
    case sql::Output::payload: row.content.payload = std::move(value); break;
    case sql::Output::data: row.content.row.push_back(std::move(value)); break;
    case sql::Output::lock:
        if (!std::holds_alternative<Null>(value)) row.lock = std::move(value);
        break;
    case sql::Output::key: row.key = as_text(value).value_or(""); break;
    case sql::Output::queue: row.content.queue = as_text(value).value_or(""); break;
    case sql::Output::kind: row.content.kind = as_text(value).value_or(""); break;
    case sql::Output::partition_key: row.content.partition_key = as_text(value); break;
    case sql::Output::unique_key: row.content.unique_key = as_text(value); break;
    case sql::Output::job_priority: row.content.priority = as_integer(value); break;
    case sql::Output::awaited: row.awaited = as_text(value).value_or(""); break;
    case sql::Output::seen: row.seen = as_integer(value).value_or(0); break;
    case sql::Output::priority: row.priority = std::move(value); break;
    case sql::Output::order: row.order = std::move(value); break;
    case sql::Output::due_at: row.content.due_at = statement.due_at_encoding.decode(value); break;
    case sql::Output::created_at:
        if (!row.content.due_at) row.content.due_at = statement.created_at_encoding.decode(value);
        break;
    case sql::Output::json_column: break;
    case sql::Output::version: row.version = std::move(value); break;
    }
}

} // namespace

db::Call bind(const sql::Statement& statement, const Inputs& inputs) {
    db::Call call{&statement.query(), {}, false, statement.takes_named_locks};
    std::size_t written = 0;
    auto constant = statement.constants.begin();
    for (const auto parameter : statement.parameters) {
        if (parameter == sql::Parameter::constant)
            call.parameters.push_back(Value(*constant++));
        else
            call.parameters.push_back(argument(parameter, inputs, written));
    }
    for (std::size_t i = 0; i < statement.time_encodings.size(); ++i) {
        const auto* time = std::get_if<Timestamp>(&call.parameters[i]);
        if (time != nullptr) call.parameters[i] = statement.time_encodings[i].encode(*time);
    }
    if (statement.binary_ids) encode_binary_ids(statement, call);
    return call;
}

RunCall run_in(db::Transaction& transaction) {
    return [&](const db::Call& call) { return std::move(transaction.run({&call, 1}).front()); };
}

RunCall run_in(db::Database& database, const db::RunOptions& limits) {
    return [&database, limits](const db::Call& call) {
        return std::move(database.write({&call, 1}, limits).front());
    };
}

db::Result fetch(db::Database& database, const sql::Statement& statement, const Inputs& inputs) {
    const std::array calls{bind(statement, inputs)};
    return std::move(database.read(calls).front());
}

std::optional<Id> canonical_id(const sql::TableSql& t, const Id& id) {
    const auto text = rowq::to_string(id);
    if (!is_text_id(text)) return std::nullopt;
    const auto* column = t.find(Role::id);
    if (t.table.has_binary_ids() || (column != nullptr && column->type == "uuid")) {
        const auto bytes = parse_uuid(text);
        if (!bytes || (!t.table.has_binary_ids() && bytes->size() != uuid_size))
            return std::nullopt;
        return format_uuid(as_chars(*bytes));
    }
    if (column == nullptr || !sql::is_integer(*column)) return text;
    if (const auto number = parse_number<std::int64_t>(text)) {
        // PostgreSQL rejects a parameter that does not fit the column's type.
        const bool overflows =
            (column->type == "integer" && !std::in_range<std::int32_t>(*number)) ||
            (column->type == "smallint" && !std::in_range<std::int16_t>(*number));
        if (overflows && t.dialect.capabilities().checks_parameter_range) return std::nullopt;
        return *number;
    }
    if (parse_number<std::uint64_t>(text) && column->type.find("unsigned") != std::string::npos)
        return text;
    return std::nullopt;
}

std::optional<Id> decode_id(const sql::Statement& statement, const Value& value) {
    if (!statement.binary_ids) return as_id(value);
    const auto* bytes = std::get_if<Bytes>(&value);
    return bytes != nullptr ? std::optional<Id>(format_uuid(as_chars(*bytes))) : std::nullopt;
}

// Fills the row in place, because moving one costs about 300 instructions.
static void read_into(
    ClaimedRow& claimed, const sql::Statement& statement, db::Result& result, std::size_t row) {
    for (std::size_t i = 0; i < statement.outputs.size(); ++i) {
        Value& value = result.at(row, i);
        claimed.bytes += size_of(value);
        read_output(claimed, statement.outputs[i], value, statement);
    }
    if (!statement.json_columns) return;
    const auto& outputs = statement.outputs;
    const auto first = static_cast<std::size_t>(
        std::ranges::find(outputs, sql::Output::json_column) - outputs.begin());
    if (first < outputs.size())
        read_json_columns(*statement.json_columns, result.row(row).subspan(first), claimed.content);
}

ClaimedRow read_claimed(const sql::Statement& statement, db::Result& result, std::size_t row) {
    ClaimedRow claimed;
    read_into(claimed, statement, result, row);
    return claimed;
}

std::size_t bytes_of(std::span<const ClaimedRow> rows) noexcept {
    std::size_t bytes = 0;
    for (const auto& row : rows) bytes += row.bytes;
    return bytes;
}

void append_claimed(
    std::vector<ClaimedRow>& rows, const sql::Statement& statement, db::Result result) {
    if (rows.empty()) rows.reserve(result.rows());
    for (std::size_t i = 0; i < result.rows(); ++i)
        read_into(rows.emplace_back(), statement, result, i);
}

std::map<Id, Content> read_jobs(
    db::Database& database, const sql::Statement& statement, const Inputs& inputs) {
    auto found = fetch(database, statement, inputs);
    std::map<Id, Content> jobs;
    for (std::size_t i = 0; i < found.rows(); ++i) {
        auto content = read_claimed(statement, found, i).content;
        jobs.emplace(content.id, std::move(content));
    }
    return jobs;
}

Position position_of(const ClaimedRow& row) { return {row.priority, row.order, row.content.id}; }

Position position_of(const sql::Statement& statement, const db::Result& result, std::size_t row) {
    Position position;
    for (std::size_t i = 0; i < statement.outputs.size(); ++i) {
        const Value& value = result.at(row, i);
        if (statement.outputs[i] == sql::Output::priority) position.priority = value;
        if (statement.outputs[i] == sql::Output::order) position.order = value;
        if (statement.outputs[i] == sql::Output::id)
            position.id = decode_id(statement, value).value_or(Id{});
    }
    return position;
}

std::shared_ptr<const Failure> failure_record(
    const TableSpec& table, const sql::SettlementPlan::FailureLimits& limits,
    const FailedAttempt& failed) {
    constexpr std::size_t max_message_bytes = 2'000;
    constexpr std::size_t max_name_bytes = 255;
    const auto [attempt, time, message, left_queue, undecodable, state] = failed;
    const auto reserved = lifecycle::reserved_error(state);
    const auto fitted = [&](std::string_view text, std::size_t max_bytes) {
        return printable(shortened_error(text, max_bytes), limits.character_bytes);
    };
    const auto masked = mask_passwords(message);
    const auto error_within = [&](std::size_t max_bytes) {
        if (!reserved.empty()) return std::string(reserved);
        auto text = fitted(masked, max_bytes);
        const auto changed = lifecycle::unreserved(text);
        return changed == text ? text : shortened(changed, max_bytes);
    };
    auto failure = std::make_shared<Failure>();
    failure->attempt = std::min(attempt, limits.attempt);
    failure->message = error_within(max_message_bytes);
    failure->last_error = error_within(std::min(max_message_bytes, limits.last_error_bytes));
    if (!table.has(Role::errors)) return failure;
    nlohmann::json entry{
        {"time", format_timestamp(time) + "Z"},
        {"worker", fitted(worker_name(), max_name_bytes)},
        {"message", failure->message}};
    if (attempt > 0) entry["attempt"] = attempt;
    if (!left_queue.empty()) entry["queue"] = fitted(left_queue, max_name_bytes);
    if (undecodable) entry["code"] = "undecodable";
    failure->entry = entry.dump();
    return failure;
}

} // namespace rowq::detail::query
