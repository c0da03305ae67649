#include "features/workflow/sql/workflow.hpp"

#include "features/workflow/sql/fragments.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <bit>

namespace rowq::detail::sql {

namespace {

// A number that this version does not know becomes `unknown`.
template <class Enum>
Enum stored_enum(const Value& value, Enum last, Enum unknown) {
    const auto number = as_integer(value).value_or(-1);
    return number >= 0 && number <= static_cast<int>(last) ? static_cast<Enum>(number) : unknown;
}

Value null_if_zero(std::int64_t number) { return number == 0 ? Value() : Value(number); }

} // namespace

StoredCall StoredCall::read(std::span<const Value> columns) {
    const auto text = [&](std::size_t i) { return as_text(columns[i]).value_or(""); };
    const auto count = [&](std::size_t i) { return as_integer(columns[i]).value_or(0); };
    StoredCall call{text(0), text(1), text(2), count(3), count(4)};
    if (as_integer(columns[5])) call.until = clamped_time<std::chrono::microseconds>(columns[5]);
    return call;
}

WorkflowSql::WorkflowSql(ControlSql control, TableSpec table, Catalog catalog)
    : control_(std::move(control)), table_(std::move(table)), catalog_(std::move(catalog)) {
    const auto promise = promise_columns(), wait = wait_columns();
    add_promises = inserts(promises_, promise, 2, {});
    new_promises = inserts(promises_, promise, 0, {});
    // An outcome in the job's dead-letter queue does not change its result. MySQL's assignments see
    // the earlier ones, so the column of the condition comes last.
    const auto incoming = [&](const char* column) {
        return fmt::format(
            fmt::runtime(control_.pick("excluded.{}", "VALUES({})", "excluded.{}")), column);
    };
    resolve_promises = inserts(
        promises_, promise, 2,
        std::vector<std::string>{
            "state", "value", "changed_us", "check_us", "incarnation", "value_error",
            "dead_letter"},
        fmt::format(
            "({0}.dead_letter = {1} AND ({2} IS NULL OR {3} <> {4})) IS NOT TRUE", promises_table,
            incoming("queue"), incoming("dead_letter"), incoming("state"),
            state_code(ResultState::dead)));
    add_wakeup = std::make_shared<const std::vector<db::Query>>(
        1, db::Query(fmt::format(
               "INSERT INTO {} (due_us, id, subjects, table_name) VALUES ({}, {}, {}, {})",
               control_.qualified(wakeups_table), t_.dialect.placeholder(1),
               t_.dialect.placeholder(2), t_.dialect.placeholder(3), control_.job_table_key())));
    add_waits = inserts(
        waits_, wait, 3, std::vector<std::string>{"awaited_incarnation", "job_incarnation"},
        fmt::format(
            "COALESCE({}.job_incarnation, '') <> {}", waits_table, incoming("job_incarnation")));
    replace_waits = inserts(waits_, wait, 3, NameList(wait).subspan(3));
}

// Without a key, a conflict is an error. INSERT IGNORE, unlike an update that changes nothing, counts no row and takes only a shared lock.
WorkflowSql::Inserts WorkflowSql::inserts(
    const std::string& table, NameList columns, std::size_t key_size, NameList updated,
    std::string_view condition) const {
    constexpr std::size_t max_rows = 128;
    const bool on_conflict = t_.dialect.capabilities().on_conflict,
               ignores = !on_conflict && updated.empty() && key_size > 0;
    std::vector<std::string> assignments;
    for (const auto& column : updated)
        assignments.push_back(
            on_conflict ? fmt::format("{0} = excluded.{0}", column)
            : condition.empty()
                ? fmt::format("{0} = VALUES({0})", column)
                : fmt::format("{0} = IF({1}, VALUES({0}), {0})", column, condition));
    auto conflict =
        key_size == 0 ? ""
                      : control_.on_duplicate(
                            fmt::format("{}, table_name", fmt::join(columns.first(key_size), ", ")),
                            joined(assignments, ", "));
    if (on_conflict && !condition.empty()) conflict.append(" WHERE ").append(condition);
    auto text = fmt::format(
        "INSERT {}INTO {} ({}, table_name) VALUES", ignores ? "IGNORE " : "", table,
        fmt::join(columns, ", "));
    auto queries = std::make_shared<std::vector<db::Query>>();
    for (std::size_t row = 1, parameter = 1; row <= max_rows; ++row) {
        text += row > 1 ? ", (" : " (";
        for (std::size_t i = 0; i < columns.size(); ++i)
            text += t_.dialect.placeholder(parameter++) + ", ";
        text += control_.job_table_key() + ")";
        if (std::has_single_bit(row)) queries->emplace_back(ignores ? text : text + conflict);
    }
    return queries;
}

db::Parameters WorkflowSql::values(const Promise& promise) {
    const auto& call = promise.call;
    return std::vector<Value>{
        promise.owner,
        promise.name,
        static_cast<std::int64_t>(promise.state),
        bytes_or_null(promise.value),
        in_microseconds(promise.changed_at),
        std::int64_t{promise.keep.count()},
        in_microseconds(promise.check_at),
        promise.ordinal,
        null_if_empty(promise.job_group),
        null_if_empty(promise.queue),
        null_if_empty(promise.kind),
        null_if_empty(promise.dead_letter),
        null_if_empty(promise.value_error),
        null_if_empty(promise.incarnation),
        null_if_zero(promise.has_fixed_end ? 1 : 0),
        null_if_empty(call.type),
        null_if_empty(call.name),
        null_if_empty(call.key),
        null_if_zero(call.use),
        null_if_zero(call.failed_attempts),
        call.until ? in_microseconds(*call.until) : Value()};
}

db::Parameters WorkflowSql::values(const Wait& wait) {
    return std::vector<Value>{
        wait.job,
        wait.owner,
        static_cast<std::int64_t>(wait.relation),
        wait.version,
        wait.ordinal,
        wait.until ? in_microseconds(*wait.until) : Value(),
        in_microseconds(wait.due_at),
        in_microseconds(wait.check_at),
        null_if_empty(wait.job_incarnation),
        null_if_empty(wait.awaited_incarnation)};
}

std::vector<Promise> WorkflowSql::read_promises(const db::Result& rows) {
    using std::chrono::microseconds, std::chrono::milliseconds;
    std::vector<Promise> found;
    for (std::size_t i = 0; i < rows.rows(); ++i) {
        const auto row = rows.row(i);
        const auto text = [&](std::size_t column) { return as_text(row[column]).value_or(""); };
        found.push_back(
            {text(0), text(1), stored_enum(row[2], ResultState::expired, ResultState::pending),
             as_text(row[3]), clamped_time<microseconds>(row[4]),
             std::chrono::floor<milliseconds>(
                 clamped_time<milliseconds>(row[5]).time_since_epoch()),
             clamped_time<microseconds>(row[6]), as_integer(row[7]).value_or(0), text(8), text(9),
             text(10), text(11), text(12), text(13), as_bool(row[14]) == true,
             StoredCall::read(row.subspan(15))});
    }
    return found;
}

std::vector<Wait> WorkflowSql::read_waits(const db::Result& rows) {
    std::vector<Wait> found;
    for (std::size_t i = 0; i < rows.rows(); ++i) {
        const auto row = rows.row(i);
        const auto time = clamped_time<std::chrono::microseconds>;
        found.push_back(
            {as_text(row[0]).value_or(""), as_text(row[1]).value_or(""),
             stored_enum(row[2], Wait::Relation::awaits_any, Wait::Relation::after),
             as_integer(row[3]).value_or(0), as_integer(row[4]).value_or(0),
             as_integer(row[5]) ? std::optional(time(row[5])) : std::nullopt, time(row[6]),
             time(row[7]), as_text(row[8]).value_or(""), as_text(row[9]).value_or("")});
    }
    return found;
}

Sql WorkflowSql::promises_where(
    const Sql& condition, bool with_values, std::string_view index) const {
    auto columns = promise_columns();
    if (!with_values)
        columns[3] =
            "CASE WHEN state <> " + state_code(ResultState::done) + " THEN value END AS value";
    const bool hints = t_.dialect.index_features().hints && !index.empty();
    return "SELECT " + joined(columns, ", ") + " FROM " + promises_ +
           (hints ? fmt::format(" FORCE INDEX ({})", index) : "") + where({condition, in_table_});
}

Sql WorkflowSql::waits_where(const Sql& condition) const {
    return "SELECT " + joined(wait_columns(), ", ") + " FROM " + waits_ +
           where({condition, in_table_});
}

Sql WorkflowSql::where_key(const Promise& promise) const {
    return where(
        {"owner = " + Sql::value(promise.owner), "name = " + Sql::value(promise.name), key_end_});
}

Sql WorkflowSql::where_key(const Wait& wait) const {
    return where(
        {"job_id = " + Sql::value(wait.job), "owner = " + Sql::value(wait.owner),
         "relation = " + std::to_string(static_cast<int>(wait.relation)), key_end_});
}

} // namespace rowq::detail::sql
