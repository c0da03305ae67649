#include "preflight/role_checks.hpp"

#include "base/value_conversions.hpp"
#include "sql/column_types.hpp"
#include "sql/text.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace rowq::detail::preflight {

namespace {

// Returns how to correct a status value that the column cannot store, or an empty string.
std::string status_value_hint(const sql::CatalogColumn& column, const Value& value) {
    const auto* text = std::get_if<std::string>(&value);
    if (const auto labels = sql::enum_labels(column); !labels.empty()) {
        if (text != nullptr && std::ranges::count(labels, *text) > 0) return {};
        return fmt::format("use one of \"{}\"", fmt::join(labels, "\", \""));
    }
    if (sql::is_integer(column)) return text == nullptr ? "" : "use an integer, without quotes";
    if (sql::lower(column.type) == "boolean") return text == nullptr ? "" : "use true or false";
    if (column.type.empty()) return {};
    if (!sql::is_text(column))
        return "choose a text, enum, integer or boolean column as the status";
    if (text == nullptr) return "use a string";
    const auto characters = std::ranges::count_if(*text, [](char c) { return (c & 0xC0) != 0x80; });
    const auto length = sql::declared_length(column);
    return length && characters > *length ? "use a shorter value" : "";
}

void check_status(const Table& table, const sql::CatalogColumn& column, Findings& findings) {
    for (const auto status : all_statuses) {
        if (!table.has(status)) continue;
        const auto hint = status_value_hint(column, table.value(status));
        if (hint.empty()) continue;
        findings.push_back(
            {ErrorCode::schema,
             fmt::format(
                 "column \"{}\" is {} and cannot store {}, the value of the status {}", column.name,
                 column.type, sql::constant(table.value(status)), to_string(status)),
             hint});
    }
}

void check_attempt(
    const Table& table, const sql::CatalogColumn& column, int max_attempts, Findings& findings) {
    if (table.first_attempt() == 1 &&
        (column.default_value == "0" || column.default_value == "'0'"))
        findings.push_back(
            {ErrorCode::schema,
             fmt::format(
                 "column \"{}\" starts at 0, but the description counts attempts from 1",
                 column.name),
             fmt::format(
                 "describe it as attempt = {{ column = \"{0}\", from = 0 }} in TOML, or .attempt(\"{0}\", rowq::from_zero) in C++",
                 column.name)});
    const int limit = sql::max_counter(column) - table.first_attempt();
    if (max_attempts > limit && sql::max_counter(column) < INT32_MAX)
        findings.push_back(
            {ErrorCode::schema,
             fmt::format(
                 "column \"{}\" is {} and cannot count {} attempts", column.name, column.type,
                 max_attempts),
             fmt::format("set max_attempts to {} or less", limit)});
}

void check_time_format(
    const TableColumn& described, const sql::CatalogColumn& column, Findings& findings) {
    if (described.time.is_epoch == sql::is_integer(column)) return;
    const auto message = fmt::format(
        "column \"{}\" is {}, but the role {} is described as {}", column.name, column.type,
        described.role_name(), described.time.is_epoch ? "an epoch integer" : "a timestamp");
    const auto hint =
        described.time.is_epoch
            ? "remove the epoch format from its description"
            : fmt::format(
                  "if it counts from 1970, write {{ column = \"{0}\", format = \"epoch_seconds\" }} in TOML or rowq::epoch_seconds(\"{0}\") in C++ (or epoch_milliseconds)",
                  column.name);
    findings.push_back({ErrorCode::schema, message, hint});
}

} // namespace

Findings check_role_options(const Table& table, const sql::Catalog& catalog, int max_attempts) {
    Findings findings;
    for (const auto& described : table.columns()) {
        const auto* column = catalog.find(described.name);
        if (column == nullptr) continue;
        if (described.role == Role::status) check_status(table, *column, findings);
        if (described.role == Role::attempt) check_attempt(table, *column, max_attempts, findings);
        if (is_time(described.role)) check_time_format(described, *column, findings);
    }
    return findings;
}

Findings role_warnings(const Table& table, const sql::Catalog& catalog) {
    Findings findings;
    const auto* id = catalog.find(table.column(Role::id));
    const bool ordered = table.fifo() || table.keyed() || table.declares_order();
    if (ordered && table.order_role() == Role::id && id != nullptr && !sql::is_integer(*id))
        findings.push_back(
            {ErrorCode::schema,
             fmt::format(
                 "jobs are ordered by their id, column \"{}\" ({}), so with random ids such as UUIDs they run in random order",
                 id->name, id->type),
             "set order_by to a sequence or time column", Severity::warning});
    if (table.max_attempts() > 0 && !table.has(Role::attempt))
        findings.push_back(
            {ErrorCode::invalid_config,
             "the table has no attempt column, so each process counts max_attempts in memory, "
             "starts again after a restart and cannot count crashes",
             "describe an attempt column for an exact limit", Severity::warning});
    if (const auto declared = table.declared_lease(); declared && *declared != table.lease())
        findings.push_back(
            {ErrorCode::invalid_config,
             fmt::format(
                 "the subscription's lease of {} ms differs from the {} ms declared for column \"{}\", so the workers with the shorter lease may take over jobs that are still running",
                 table.lease().count(), declared->count(), table.column(Role::locked_until)),
             "use one lease length for all consumers of this table", Severity::warning});
    return findings;
}

} // namespace rowq::detail::preflight
