// Statements that people run over many rows: deleting what is finished, bringing back what is dead.
#include "sql/dialect.hpp"
#include "sql/text.hpp"

#include <algorithm>
#include <functional>
#include <utility>

namespace rowq::detail::sql {

namespace {

class Bulk {
public:
    Bulk(const Dialect& dialect, const Table& table)
        : dialect_(dialect),
          table_(dialect.quote_table(table.name())),
          id_(dialect.quote(table.column(Role::id))) {}

    // By id, for which every table has an index: one walk, however many rows stay. conditions: writes them, each behind " AND ".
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

// Unfinished rows that nobody has leased: a subscription may read dead letters, too.
BulkStatements choose_dead(const Dialect& dialect, const Table& table, const Bulk& bulk) {
    return bulk.choose(
        [&](Writer& text) { Pieces(dialect, table).due(text, " AND ", "", Instants::unasked); });
}

// What a row that begins anew has in such a column; false: what it had.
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
