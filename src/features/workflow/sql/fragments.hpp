// The pieces that the statements of this folder share.
#pragma once

#include "core/foundation/base/uuid.hpp"
#include "core/foundation/base/value_conversions.hpp"
#include "features/workflow/sql/workflow.hpp"

#include <bit>

namespace rowq::detail::sql {

// In the order of WorkflowSql::values(). The key comes first.
inline std::vector<std::string> promise_columns() {
    return {"owner",     "name",        "state",       "value",       "changed_us",
            "keep_ms",   "check_us",    "ordinal",     "job_group",   "queue",
            "kind",      "dead_letter", "value_error", "incarnation", "has_fixed_end",
            "call_type", "call_name",   "call_key",    "call_use",    "failed_attempts",
            "until_us"};
}
inline std::vector<std::string> wait_columns() {
    return {"job_id",   "owner",  "relation", "version",         "ordinal",
            "until_us", "due_us", "check_us", "job_incarnation", "awaited_incarnation"};
}

inline Value in_microseconds(Timestamp time) {
    return std::int64_t{time.time_since_epoch().count()};
}
inline Sql time_value(Timestamp time) { return Sql::value(in_microseconds(time)); }
inline Value null_if_empty(const std::string& text) { return text.empty() ? Value() : Value(text); }
inline Value bytes_or_null(const std::optional<std::string>& value) {
    return value ? Value(copy_bytes(*value)) : Value();
}
inline std::string state_code(ResultState state) { return std::to_string(static_cast<int>(state)); }
inline std::string limited_to(std::size_t rows) { return " LIMIT " + std::to_string(rows); }

// Repeats the last name up to a power of two, so that there are few distinct statements.
inline Sql is_named_in(const char* column, NameList names) {
    if (names.empty()) return "1 = 0";
    Sql text = Sql(column) + " IN (";
    for (std::size_t i = 0; i < std::bit_ceil(names.size()); ++i)
        text << (i > 0 ? ", " : "") << Sql::value(names[std::min(i, names.size() - 1)]);
    return text + ")";
}

inline Sql id_value(const WorkflowSql& w, const Id& job) {
    return Sql::value(
        w.table().table.has_binary_ids() ? Value(parse_uuid(rowq::to_string(job)).value_or(Bytes()))
                                         : parameter(job));
}

} // namespace rowq::detail::sql
