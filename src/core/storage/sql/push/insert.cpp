#include "core/storage/sql/push/insert.hpp"

#include "core/storage/sql/states/unique_slots.hpp"
#include "core/storage/sql/table_sql.hpp"

#include <rowq/error.hpp>

#include <algorithm>

namespace rowq::detail::sql {

namespace {

// Returns the parameter that a publisher writes to the column, or nullopt if it omits the column.
std::optional<Parameter> written(
    const TableColumn& column, const InsertShape& shape, bool row_mode) {
    if (row_mode && column.role != Role::id && in_row(column.role))
        return column.generated ? std::nullopt : std::optional(Parameter::data);
    const auto given = [&](bool supplied, Parameter parameter) {
        return supplied || !column.generated ? std::optional(parameter) : std::nullopt;
    };
    switch (column.role) {
    case Role::id:
        return shape.id || (row_mode && !column.generated) ? std::optional(Parameter::id)
                                                           : std::nullopt;
    case Role::queue: return Parameter::queue;
    case Role::priority: return given(shape.priority, Parameter::priority);
    case Role::due_at: return given(shape.due_at, Parameter::due_at);
    case Role::attempt: return given(false, Parameter::attempt);
    case Role::headers: return given(shape.headers, Parameter::headers);
    case Role::payload: return Parameter::payload;
    case Role::partition_key: return given(shape.partition_key, Parameter::partition_key);
    case Role::status: return Parameter::status;
    case Role::created_at: return given(false, Parameter::now);
    case Role::kind: // one of shape.columns, if the push names it
    case Role::unique_key:
    case Role::unique_slot:
    case Role::locked_by:
    case Role::failed_at:
    case Role::started_at:
    case Role::last_error:
    case Role::errors:
    case Role::order_by:
    case Role::header_column:
    case Role::data:
    case Role::locked_until:
    case Role::processed_at: return std::nullopt;
    }
    throw Error(ErrorCode::invalid_config, "internal error: unknown column role in an insert");
}

} // namespace

std::vector<WrittenColumn> written_columns(const TableSpec& table, const InsertShape& shape) {
    std::vector<WrittenColumn> columns;
    for (const auto& column : table.columns()) {
        if (std::ranges::count(shape.columns, column.name) > 0) continue;
        if (const auto value = written(column, shape, !table.has(Role::payload)))
            columns.push_back({column.name, *value, column.time});
    }
    for (const auto& name : shape.columns) columns.push_back({name, Parameter::data, {}});
    return columns;
}

Statement insert_jobs(const TableSql& t, const InsertShape& shape, std::size_t rows) {
    const auto& dialect = t.dialect;
    const auto& table = t.table;
    const auto values = written_columns(table, shape);
    std::vector<std::string> columns;
    for (const auto& column : values) columns.push_back(dialect.quote(column.name));
    if (shape.rank != Rank::none)
        columns.insert(columns.end(), {t.column(Role::unique_key), t.column(Role::unique_slot)});
    Sql text;
    text << "INSERT INTO " << dialect.quote_table(table.name());
    if (columns.empty())
        text << (dialect.capabilities().default_values ? " DEFAULT VALUES" : " () VALUES ()");
    else
        text << " (" << joined(columns, ", ") << ") VALUES ";
    for (std::size_t row = 0; row < rows && !columns.empty(); ++row) {
        std::vector<Sql> list;
        for (const auto& column : values)
            list.emplace_back(column.value, column.time, shape.shares(column.value));
        const Sql data(Parameter::data, false);
        if (shape.rank != Rank::none)
            list.insert(list.end(), {data, shape.rank == Rank::last ? last_rank(t) : data});
        text << (row == 0 ? "(" : ", (") << separated(list, ", ") << ")";
    }
    if (const auto index = unique_index(t);
        shape.rank != Rank::none && dialect.capabilities().on_conflict)
        return t.statement(
            text + " ON CONFLICT " + index.columns + " WHERE " + index.predicate +
            " DO NOTHING RETURNING " + t.id + ", " + t.column(Role::unique_key));
    if (!dialect.capabilities().insert_returning) return t.statement(text);
    text << " RETURNING " << t.id;
    return t.statement(text, {Output::id});
}

} // namespace rowq::detail::sql
