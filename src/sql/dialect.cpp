// Statements that all dialects share: insert, stats, list, purge and redrive.
#include "sql/dialect.hpp"

#include "sql/predicates.hpp"

#include <rowq/error.hpp>
#include <rowq/table.hpp>

#include <algorithm>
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

namespace {

// An index on the queue columns and `order`, with processed_at if it cannot be partial.
// Indexes with different definitions get different names, so that one can be added beside another.
IndexParts index_on(
    const TableSql& t, std::string suffix, const std::string& order, std::string predicate) {
    std::vector<std::string> columns;
    if (const auto* queue = t.table.queue_column()) columns.push_back(t.dialect.quote(*queue));
    if (t.has(Role::queue)) columns.push_back(t.column(Role::queue));
    if (t.has(Role::processed_at)) {
        suffix += t.table.all_groups() ? "_all_pending" : "_pending";
        if (!t.dialect.index_features().partial)
            columns.insert(
                columns.end() - (t.table.all_groups() ? 1 : 0), t.column(Role::processed_at));
    }
    columns.push_back(order);
    return {std::move(suffix), "(" + joined(columns, ", ") + ")", std::move(predicate)};
}

} // namespace

IndexParts Dialect::claim_index(const Table& table) const {
    const TableSql t{*this, table};
    return index_on(
        t, table.ordered_by_key() ? "_by_key" : "_claim", t.claim_order(),
        t.has(Role::processed_at) ? t.column(Role::processed_at) + " IS NULL" : "");
}

std::string Dialect::claim_index_ddl(const Table& table) const {
    return index_ddl(table, claim_index(table));
}

std::string Dialect::in_flight_index_ddl(const Table& table) const {
    const std::string lease = quote(table.column(Role::locked_until));
    const char* suffix = table.ordered_by_key() ? "_key_in_flight" : "_in_flight";
    return index_ddl(table, index_on({*this, table}, suffix, lease, lease + " IS NOT NULL"));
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
    case Role::queue: return Parameter::queue;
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
    Sql text;
    text << "INSERT INTO " << quote_table(table.name());
    if (columns.empty())
        text << (returns_rows() ? " DEFAULT VALUES" : " () VALUES ()");
    else
        text << " (" << joined(columns, ", ") << ") VALUES ";
    for (std::size_t row = 0; row < rows && !columns.empty(); ++row) {
        text << (row == 0 ? "(" : ", (");
        for (std::size_t i = 0; i < values.size(); ++i) {
            if (i > 0) text << ", ";
            text << Sql(values[i].value, same_in_all_rows(values[i].value));
        }
        text << ")";
    }
    if (!returns_rows()) return text.build(*this);
    text << " RETURNING " << quote(table.column(Role::id));
    return text.build(*this, {Output::id});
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

// True if the table has the column needed to recognize the state.
bool records_state(const TableSql& t, State state) {
    if (state == State::done) return t.has(Role::processed_at);
    if (state == State::running) return t.has(Role::locked_until);
    return state != State::delayed || t.has(Role::retry_after);
}

// The condition that a job is in the state; empty if all are. Each job is exactly one of done,
// running, delayed or due. An unfinished job in a dead-letter queue or table is also dead.
Sql in_state(const TableSql& t, State state) {
    if (!records_state(t, state)) return "false";
    const auto is = [&](Role role, const Sql& test) {
        return t.has(role) ? t.column(role) + test : Sql();
    };
    const auto past = [&](Role role) {
        if (!t.has(role)) return Sql();
        return "(" + is(role, " IS NULL") + " OR " + is(role, " <= " + Parameter::now) + ")";
    };
    const Sql pending = is(Role::processed_at, " IS NULL"), future = " > " + Parameter::now;
    switch (state) {
    case State::done: return is(Role::processed_at, " IS NOT NULL");
    case State::dead: return conjunction({pending, is(Role::queue, " = " + Parameter::queue)});
    case State::running: return conjunction({pending, is(Role::locked_until, future)});
    case State::delayed:
        return conjunction({pending, past(Role::locked_until), is(Role::retry_after, future)});
    case State::due:
        return conjunction({pending, past(Role::locked_until), past(Role::retry_after)});
    case State::any: break;
    }
    return {};
}

// An expression for the name of a row's state.
Sql state_of_row(const TableSql& t) {
    Sql cases;
    for (const char* name : {"done", "running", "delayed"}) {
        if (records_state(t, state_named(name)))
            cases << " WHEN " << in_state(t, state_named(name)) << " THEN " << literal(name);
    }
    return cases.empty() ? "'due'" : "CASE" + cases + " ELSE 'due' END";
}

// Uses CASE because MySQL has no FILTER clause.
Sql count_in_state(const TableSql& t, State state) {
    if (!records_state(t, state)) return state == State::running ? "NULL" : "0";
    const Sql condition = in_state(t, state);
    return condition.empty() ? "count(*)" : "count(CASE WHEN " + condition + " THEN 1 END)";
}

} // namespace

Statement Dialect::stats(const Table& table) const {
    const TableSql t{*this, table};
    Sql text = "SELECT " + (t.has(Role::queue) ? t.column(Role::queue) : "''");
    for (const State state : {State::due, State::delayed, State::running, State::done})
        text << ", " << count_in_state(t, state);
    if (t.has(Role::retry_after))
        text << ", min(CASE WHEN " << in_state(t, State::due) << " THEN "
             << t.column(Role::retry_after) << " END)";
    else
        text << ", NULL";
    return t.statement(
        text + " FROM " + t.name + (t.has(Role::queue) ? " GROUP BY 1 ORDER BY 1" : ""));
}

Statement Dialect::list(const Table& table, std::string_view state) const {
    const TableSql t{*this, table};
    const auto column = [&](Role role) { return t.has(role) ? t.column(role) : "NULL"; };
    const State wanted = state_named(state);
    const std::vector<Sql> columns{
        t.id,
        column(Role::queue),
        wanted == State::dead ? "'dead'" : state_of_row(t),
        column(Role::attempt),
        column(Role::retry_after),
        column(Role::payload)};
    return t.statement(
        "SELECT " + separated(columns, ", ") + " FROM " + t.name + where({in_state(t, wanted)}) +
        " ORDER BY " + t.claim_order() + " LIMIT " + Parameter::limit);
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

Sql in_bulk_batch(const TableSql& t) {
    const auto words = t.dialect.bulk_syntax();
    return Sql(t.id) + words.before + words.rows + words.after;
}

// Applies `changes`, which lack their WHERE clause, to the rows that meet `condition`. Pages by id,
// which is always indexed, so the table is scanned once however many rows remain.
BulkStatements bulk_change(
    const TableSql& t, const Sql& condition, const std::vector<Sql>& changes) {
    const ResultColumns id{{t.id, Output::id}};
    const auto find = [&](const Sql& range) {
        return t.select(
            id, t.name + where({"true", range, condition}) + " ORDER BY " + t.id + " LIMIT " +
                    Parameter::limit);
    };
    const Sql locked =
        t.name + where({in_bulk_batch(t), condition}) + t.dialect.bulk_syntax().locking;
    BulkStatements statements{
        find(""), find(t.id + " > " + Parameter::cursor_id), t.select(id, locked), {}};
    for (const auto& change : changes)
        statements.change.push_back(t.statement(change + " WHERE " + in_bulk_batch(t)));
    return statements;
}

// Rows with an active lease are left alone: a subscription may be consuming the dead letter.
Sql is_redrivable(const TableSql& t) {
    return conjunction({in_queue(t), is_unfinished(t), has_no_active_lease(t)});
}

// The value that a redrive gives the column.
Sql redriven_value(Role role, const std::string& column) {
    if (role == Role::attempt) return "1";
    if (role == Role::retry_after) return Parameter::now;
    return role == Role::locked_until ? "NULL" : column;
}

} // namespace

BulkStatements Dialect::purge(const Table& table, bool one_queue) const {
    const TableSql t{*this, table};
    const Sql old = t.column(Role::processed_at) + " <= " + Parameter::now;
    return bulk_change(
        t, conjunction({old, one_queue ? in_queue(t) : ""}), {"DELETE FROM " + t.name});
}

BulkStatements Dialect::redrive(const Table& table) const {
    const TableSql t{*this, table};
    Sql update =
        "UPDATE " + t.name + " SET " + t.column(Role::queue) + " = " + Parameter::destination;
    for (const Role role : {Role::attempt, Role::retry_after, Role::locked_until}) {
        if (t.has(role)) update << ", " << t.column(role) << " = " << redriven_value(role, "");
    }
    return bulk_change(t, is_redrivable(t), {update});
}

BulkStatements Dialect::redrive(const Table& from, const Table& to, const Catalog& columns) const {
    const TableSql t{*this, from};
    std::vector<std::string> names;
    std::vector<Sql> values;
    for (const auto& column : columns.columns) {
        if (column.computed) continue;
        const auto described = std::ranges::find(to.columns(), column.name, &TableColumn::name);
        const Role role = described == to.columns().end() ? Role::data : described->role;
        names.push_back(quote(column.name));
        values.push_back(redriven_value(role, names.back()));
    }
    const Sql copy = "INSERT INTO " + quote_table(to.name()) + " (" + joined(names, ", ") + ")" +
                     Sql(bulk_syntax().override_ids) + " SELECT " + separated(values, ", ") +
                     " FROM " + t.name;
    return bulk_change(t, is_redrivable(t), {copy, "DELETE FROM " + t.name});
}

} // namespace rowq::detail::sql
