#include "operations/sql/sqlite/due_times.hpp"

#include "core/storage/sql/text.hpp"

#include <fmt/format.h>

namespace rowq::detail::sql {

// Nearly every time starts with what datetime() makes of it. The other tests take seven times as long. They allow
// for a time that datetime() rounds, or that lacks its seconds or its whole time of day.
std::string is_misread_time(const std::string& value) {
    return fmt::format(
        "datetime({0}) IS NOT substr({0}, 1, 19) AND"
        " (date(substr({0}, 1, 10)) IS NOT substr({0}, 1, 10) OR length({0}) > 10 AND NOT"
        " (substr({0}, 11, 6) GLOB ' [0-2][0-9]:[0-5][0-9]' AND"
        " ltrim(substr({0}, 17), '0123456789:.') IN ('', 'Z', '+00', '+0000', '+00:00')))",
        value);
}

std::vector<std::string> due_time_triggers_ddl(const Dialect& dialect, const TableSpec& table) {
    const auto& column = table.column(Role::due_at);
    const auto trigger = [&](std::string_view suffix, const std::string& event,
                             const std::string& condition) {
        return fmt::format(
            "CREATE TRIGGER IF NOT EXISTS {}{} BEFORE {} ON {}\nWHEN {}{}\nBEGIN SELECT RAISE(ABORT, {}); END",
            table.schema().empty() ? "" : dialect.quote(table.schema()) + ".",
            dialect.quote(fmt::format("{}_{}", table.relation(), suffix)), event,
            dialect.quote(table.relation()), condition, is_misread_time("NEW." + column),
            literal(
                column +
                " must be a UTC time in the form YYYY-MM-DD HH:MM:SS.ffffff: convert it with "
                "datetime(text), or datetime(seconds, 'unixepoch')"));
    };
    return {
        trigger("due_time_insert", "INSERT", ""),
        trigger(
            "due_time_update", "UPDATE OF " + column,
            fmt::format("NEW.{0} IS NOT OLD.{0} AND ", column))};
}

} // namespace rowq::detail::sql
