// Statements that all dialects share: insert, stats, list, purge and redrive.
#include "sql/dialect.hpp"

#include "sql/sql_builder.hpp"

#include <rowq/error.hpp>
#include <rowq/table.hpp>

#include <algorithm>
#include <functional>
#include <utility>

namespace rowq::detail::sql {

std::string Dialect::quote_table(std::string_view name) const {
    const auto dot = name.find('.');
    if (dot == std::string_view::npos) return quote(name);
    if (name.find('.', dot + 1) != std::string_view::npos)
        throw Error(
            ErrorCode::invalid_config, "the table name \"" + std::string(name) +
                                           "\" has more than two parts: use table or schema.table");
    return quote(name.substr(0, dot)) + '.' + quote(name.substr(dot + 1));
}

std::vector<std::string> Dialect::index_advice(const Table& table, const Catalog& catalog) const {
    std::vector<std::string> texts;
    const auto claims = choose_claim_index(*this, table, catalog);
    if (claims.index == nullptr)
        texts.push_back(
            "no index serves the claim order, so claims slow down as the backlog grows; add: " +
            claim_index_ddl(table));
    else if (!claims.skips_finished)
        texts.push_back(
            "claims scan finished rows in index \"" + claims.index->name +
            "\" and slow down as these accumulate; add: " + claim_index_ddl(table));
    if (!table.fifo() || table.strategy() != ClaimStrategy::lease) return texts;
    const auto leases = choose_lease_index(*this, table, catalog);
    // A search of all FIFO groups uses a correlated subquery, in which MySQL cannot scan an index
    // range.
    const bool reads_whole_group = table.all_groups() && !index_features().partial;
    if (leases.index == nullptr || (reads_whole_group && !leases.skips_finished))
        texts.push_back(
            "no index finds the running job of a FIFO group, so large groups slow claims; add: " +
            in_flight_index_ddl(table));
    return texts;
}

std::string Dialect::claim_index_ddl(const Table& table) const {
    return index_ddl(table, SqlBuilder(*this, table).claim_index());
}

std::string Dialect::in_flight_index_ddl(const Table& table) const {
    return index_ddl(table, SqlBuilder(*this, table).in_flight_index());
}

namespace {

// Returns the parameter that a publisher writes to the column, or nullopt if it omits the column.
std::optional<Parameter> written(
    const TableColumn& column, const InsertShape& shape, bool row_mode) {
    if (row_mode && column.role != Role::id && in_row(column.role))
        return column.generated ? std::nullopt : std::optional(Parameter::data);
    const auto given = [&](bool asked, Parameter parameter) {
        return asked || !column.generated ? std::optional(parameter) : std::nullopt;
    };
    switch (column.role) {
    case Role::id:
        return row_mode && !column.generated ? std::optional(Parameter::id) : std::nullopt;
    case Role::queue: return Parameter::group;
    case Role::priority: return given(shape.priority, Parameter::priority);
    case Role::retry_after: return given(shape.due_at, Parameter::due_at);
    case Role::attempt: return given(false, Parameter::attempt);
    case Role::headers: return given(shape.headers, Parameter::headers);
    case Role::payload: return Parameter::payload;
    case Role::partition_key: return given(shape.partition_key, Parameter::partition_key);
    case Role::data:
    case Role::locked_until:
    case Role::processed_at: return std::nullopt;
    }
    throw Error(ErrorCode::invalid_config, "internal error: unknown column role in an insert");
}

} // namespace

std::vector<WrittenColumn> written_columns(const Table& table, const InsertShape& shape) {
    std::vector<WrittenColumn> columns;
    for (const auto& column : table.columns()) {
        if (const auto value = written(column, shape, !table.has(Role::payload)))
            columns.push_back({column.name, *value});
    }
    return columns;
}

Statement Dialect::insert(const Table& table, const InsertShape& shape, std::size_t rows) const {
    const auto values = written_columns(table, shape);
    std::vector<std::string> columns;
    for (const auto& column : values) columns.push_back(quote(column.name));
    Writer text(*this);
    text << "INSERT INTO " << quote_table(table.name());
    if (columns.empty())
        text << (returns_rows() ? " DEFAULT VALUES" : " () VALUES ()");
    else
        text << " (" << joined(columns, ", ") << ") VALUES ";
    for (std::size_t row = 0; row < rows && !columns.empty(); ++row) {
        text << (row == 0 ? "(" : ", (");
        for (std::size_t i = 0; i < values.size(); ++i) {
            if (i > 0) text << ", ";
            if (same_in_all_rows(values[i].value))
                text << values[i].value;
            else
                text.another(values[i].value);
        }
        text << ")";
    }
    if (!returns_rows()) return text.done();
    text << " RETURNING " << quote(table.column(Role::id));
    return text.returns({Output::id}).done();
}

namespace {

enum class State : std::uint8_t { done, running, delayed, due, dead, any };

State state_named(std::string_view name) {
    if (name.empty()) return State::any;
    if (name == "done") return State::done;
    if (name == "running") return State::running;
    if (name == "delayed") return State::delayed;
    if (name == "due") return State::due;
    if (name == "dead") return State::dead;
    throw Error(
        ErrorCode::invalid_config, "there is no state \"" + std::string(name) +
                                       "\": the states are due, delayed, running, done and dead");
}

// Writes SQL that classifies jobs by state. Each job is exactly one of done, running, delayed or
// due. An unfinished job in a dead-letter queue or table is also dead.
class States {
public:
    States(const Dialect& dialect, const Table& table) : dialect_(dialect), table_(table) {}

    // True if the table has the column needed to recognize the state.
    [[nodiscard]] bool told(State state) const {
        switch (state) {
        case State::done: return table_.has(Role::processed_at);
        case State::running: return table_.has(Role::locked_until);
        case State::delayed: return table_.has(Role::retry_after);
        case State::due:
        case State::dead:
        case State::any: break;
        }
        return true;
    }

    // Writes `glue` and the state's conditions, or nothing if all rows match. Requires told(state).
    void conditions(Writer& text, State state, std::string_view glue) const {
        if (state == State::any) return;
        const auto condition = [&](Role role) -> Writer& {
            text << glue;
            glue = " AND ";
            return text << dialect_.quote(table_.column(role));
        };
        if (table_.has(Role::processed_at))
            condition(Role::processed_at) << (state == State::done ? " IS NOT NULL" : " IS NULL");
        if (state == State::done) return;
        if (state == State::dead) {
            if (table_.has(Role::queue)) condition(Role::queue) << " = " << Parameter::group;
            return;
        }
        if (state == State::running) {
            condition(Role::locked_until) << " > " << Parameter::now;
            return;
        }
        if (table_.has(Role::locked_until)) {
            text << glue << "(" << dialect_.quote(table_.column(Role::locked_until));
            text << " IS NULL OR " << dialect_.quote(table_.column(Role::locked_until));
            text << " <= " << Parameter::now << ")";
            glue = " AND ";
        }
        if (!table_.has(Role::retry_after)) return;
        if (state == State::delayed) {
            condition(Role::retry_after) << " > " << Parameter::now;
            return;
        }
        const std::string instant = dialect_.quote(table_.column(Role::retry_after));
        text << glue << "(" << instant << " IS NULL OR " << instant << " <= " << Parameter::now
             << ")";
    }

    // Writes an expression for the name of a row's state.
    void name(Writer& text) const {
        bool cases = false;
        for (const auto& [each, name] :
             {std::pair(State::done, "'done'"), std::pair(State::running, "'running'"),
              std::pair(State::delayed, "'delayed'")}) {
            if (!told(each)) continue;
            conditions(text, each, cases ? " WHEN " : "CASE WHEN ");
            text << " THEN " << name;
            cases = true;
        }
        text << (cases ? " ELSE 'due' END" : "'due'");
    }

    // Writes the count of rows in the state, or `otherwise` if the table cannot record that state.
    // Uses CASE because MySQL has no FILTER clause.
    void count(Writer& text, State state, std::string_view otherwise) const {
        if (!told(state)) {
            text << otherwise;
            return;
        }
        Writer filter(dialect_);
        conditions(filter, state, "");
        if (filter.done().empty()) {
            text << "count(*)";
            return;
        }
        conditions(text, state, "count(CASE WHEN ");
        text << " THEN 1 END)";
    }

private:
    const Dialect& dialect_;
    const Table& table_;
};

} // namespace

Statement Dialect::stats(const Table& table) const {
    const States states(*this, table);
    Writer text(*this);
    text << "SELECT " << (table.has(Role::queue) ? quote(table.column(Role::queue)) : "''");
    text << ", ";
    states.count(text, State::due, "0");
    text << ", ";
    states.count(text, State::delayed, "0");
    text << ", ";
    states.count(text, State::running, "NULL");
    text << ", ";
    states.count(text, State::done, "0");
    if (table.has(Role::retry_after)) {
        states.conditions(text, State::due, ", min(CASE WHEN ");
        text << " THEN " << quote(table.column(Role::retry_after)) << " END)";
    } else {
        text << ", NULL";
    }
    text << " FROM " << quote_table(table.name());
    if (table.has(Role::queue)) text << " GROUP BY 1 ORDER BY 1";
    return text.done();
}

Statement Dialect::list(const Table& table, std::string_view state) const {
    const States states(*this, table);
    const auto column_or_null = [&](Role role) {
        return table.has(role) ? quote(table.column(role)) : std::string("NULL");
    };
    Writer text(*this);
    text << "SELECT " << quote(table.column(Role::id)) << ", " << column_or_null(Role::queue)
         << ", ";
    const State wanted = state_named(state);
    if (wanted == State::dead)
        text << "'dead'";
    else
        states.name(text);
    text << ", " << column_or_null(Role::attempt) << ", " << column_or_null(Role::retry_after)
         << ", " << column_or_null(Role::payload) << " FROM " << quote_table(table.name());
    if (states.told(wanted))
        states.conditions(text, wanted, " WHERE ");
    else
        text << " WHERE false";
    text << " ORDER BY " << SqlBuilder(*this, table).claim_order() << " LIMIT " << Parameter::limit;
    return text.done();
}

const Dialect& dialect_for(db::Kind kind) {
    switch (kind) {
    case db::Kind::postgres: return postgres_dialect();
    case db::Kind::sqlite: return sqlite_dialect();
    case db::Kind::mysql: return mysql_dialect();
    case db::Kind::mariadb: return mariadb_dialect();
    }
    throw Error(ErrorCode::dialect, "no dialect for this kind of database");
}

Description init_description(const InitOptions& options) {
    auto table = rowq::table(options.table)
                     .id("id", generated)
                     .queue("queue")
                     .priority("priority", generated)
                     .retry_after("retry_after", generated)
                     .attempt("attempt", generated)
                     .headers("headers", generated)
                     .payload("payload");
    if (options.strategy == ClaimStrategy::lease) table = table.locked_until("locked_until");
    if (options.strategy == ClaimStrategy::advisory) table = table.lock_key(options.lock_key);
    return Access::description(table);
}

namespace {

class Bulk {
public:
    Bulk(const Dialect& dialect, const Table& table)
        : dialect_(dialect),
          table_(dialect.quote_table(table.name())),
          id_(dialect.quote(table.column(Role::id))) {}

    // Builds the find and lock statements. They page by id, which is always indexed, so the table
    // is scanned once however many rows remain. `conditions` writes each filter after " AND ".
    [[nodiscard]] BulkStatements choose(const std::function<void(Writer&)>& conditions) const {
        const auto find = [&](bool behind) {
            Writer text(dialect_);
            text << "SELECT " << id_ << " FROM " << table_ << " WHERE true";
            if (behind) text << " AND " << id_ << " > " << Parameter::behind_id;
            conditions(text);
            text << " ORDER BY " << id_ << " LIMIT " << Parameter::limit;
            return text.returns({Output::id}).done();
        };
        Writer lock(dialect_);
        lock << "SELECT " << id_;
        from_rows(lock);
        conditions(lock);
        lock << dialect_.bulk_words().locking;
        return {find(false), find(true), lock.returns({Output::id}).done(), {}};
    }

    [[nodiscard]] Statement remove() const {
        Writer text(dialect_);
        text << "DELETE";
        from_rows(text);
        return text.done();
    }

    void from_rows(Writer& text) const {
        text << " FROM " << table_;
        where_rows(text);
    }
    void where_rows(Writer& text) const {
        const auto words = dialect_.bulk_words();
        text << " WHERE " << id_ << words.before << words.rows << words.after;
    }

private:
    const Dialect& dialect_;
    std::string table_;
    std::string id_;
};

// Selects unfinished rows without an active lease: a subscription may be consuming the dead letter.
BulkStatements choose_dead(const Dialect& dialect, const Table& table, const Bulk& bulk) {
    return bulk.choose([&](Writer& text) {
        SqlBuilder(dialect, table).due(text, " AND ", "", Instants::unasked);
    });
}

// Writes the value that a redrive resets the column to. Returns false if it keeps its value.
bool write_new(Writer& text, Role role) {
    if (role == Role::attempt)
        text << "1";
    else if (role == Role::retry_after)
        text << Parameter::now;
    else if (role == Role::locked_until)
        text << "NULL";
    else
        return false;
    return true;
}

} // namespace

BulkStatements Dialect::purge(const Table& table, bool of_group) const {
    const Bulk bulk(*this, table);
    auto statements = bulk.choose([&](Writer& text) {
        text << " AND " << quote(table.column(Role::processed_at)) << " <= " << Parameter::now;
        if (of_group)
            text << " AND " << quote(table.column(Role::queue)) << " = " << Parameter::group;
    });
    statements.change.push_back(bulk.remove());
    return statements;
}

BulkStatements Dialect::redrive(const Table& table) const {
    const Bulk bulk(*this, table);
    auto statements = choose_dead(*this, table, bulk);
    Writer text(*this);
    text << "UPDATE " << quote_table(table.name()) << " SET " << quote(table.column(Role::queue))
         << " = " << Parameter::destination;
    for (const Role role : {Role::attempt, Role::retry_after, Role::locked_until}) {
        if (!table.has(role)) continue;
        text << ", " << quote(table.column(role)) << " = ";
        write_new(text, role);
    }
    bulk.where_rows(text);
    statements.change.push_back(text.done());
    return statements;
}

BulkStatements Dialect::redrive(const Table& from, const Table& to, const Catalog& columns) const {
    const Bulk bulk(*this, from);
    auto statements = choose_dead(*this, from, bulk);
    std::vector<std::string> names;
    for (const auto& column : columns.columns) {
        if (!column.computed) names.push_back(column.name);
    }
    Writer text(*this);
    text << "INSERT INTO " << quote_table(to.name());
    std::string_view glue = " (";
    for (const auto& name : names) text << std::exchange(glue, ", ") << quote(name);
    text << ")" << bulk_words().keeping_ids;
    glue = " SELECT ";
    for (const auto& name : names) {
        text << std::exchange(glue, ", ");
        const auto role = std::ranges::find(to.columns(), name, &TableColumn::name);
        if (role == to.columns().end() || !write_new(text, role->role)) text << quote(name);
    }
    bulk.from_rows(text);
    statements.change = {text.done(), bulk.remove()};
    return statements;
}

} // namespace rowq::detail::sql
