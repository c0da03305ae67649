// SQLite: claim statements. They read due rows as ranges of the claim index, to avoid scanning
// delayed rows and rows before the cursor.
#include "sql/sqlite/claim.hpp"

#include "sql/sql_builder.hpp"

#include <array>
#include <utility>

namespace rowq::detail::sql {

namespace {

struct OrderColumn {
    Role role;
    Parameter behind;
};
constexpr std::array order_columns{
    OrderColumn{Role::priority, Parameter::behind_priority},
    OrderColumn{Role::retry_after, Parameter::behind_retry_after},
    OrderColumn{Role::id, Parameter::behind_id}};

// An index range: the rows that match the cursor in the first `equal` sort columns.
struct Range {
    std::size_t equal = 0;
    bool behind = false; // also require the next sort column to be greater than the cursor's
    Instants instants = Instants::given;
};

class DueRows {
public:
    DueRows(
        const Dialect& dialect, const Table& table, const Catalog& catalog,
        std::string_view readable);

    [[nodiscard]] Statement first() const;
    [[nodiscard]] Statement head() const; // the head of a FIFO group
    [[nodiscard]] Statement behind() const;
    [[nodiscard]] Statement next_priority() const;

private:
    [[nodiscard]] std::vector<ResultColumn> columns() const;
    [[nodiscard]] Instants instants(std::size_t equal) const;
    void select(Writer& text, const Range& range) const;
    [[nodiscard]] Statement select(const std::vector<Range>& ranges) const;

    const Dialect& dialect_;
    const Table& table_;
    SqlBuilder builder_;
    std::string_view readable_;
    std::vector<OrderColumn> order_;
    // True if each query reads one priority, to avoid scanning the delayed rows between priorities.
    bool by_priority_ = false;
};

DueRows::DueRows(
    const Dialect& dialect, const Table& table, const Catalog& catalog, std::string_view readable)
    : dialect_(dialect),
      table_(table),
      builder_(dialect, table, catalog, true),
      readable_(readable) {
    for (const auto& column : order_columns) {
        if (table.has(column.role)) order_.push_back(column);
    }
    if (!table.has(Role::priority) || !table.has(Role::retry_after)) return;
    const auto* priority = catalog.find(table.column(Role::priority));
    by_priority_ =
        priority != nullptr && !priority->nullable && serves_claim_order(dialect, table, catalog);
}

// Lease claims do not reread their candidates, so they select the job data here.
std::vector<ResultColumn> DueRows::columns() const {
    std::vector<ResultColumn> columns{{builder_.column(Role::id), Output::id}};
    if (table_.strategy() == ClaimStrategy::lease) {
        columns = builder_.results(0);
        std::erase_if(columns, [](const auto& c) { return c.output == Output::token; });
    }
    if (table_.strategy() == ClaimStrategy::advisory)
        columns.push_back({builder_.lock_key(), Output::key});
    if (table_.all_groups() && table_.strategy() == ClaimStrategy::row_lock)
        columns.push_back(builder_.group_result());
    if (table_.has(Role::priority))
        columns.push_back({builder_.column(Role::priority), Output::priority});
    if (table_.has(Role::retry_after))
        columns.push_back({builder_.column(Role::retry_after), Output::retry_after});
    if (table_.has_crash_marker()) columns.push_back(builder_.crashed_attempt());
    return columns;
}

// -9e999 replaces a NULL cursor value: like NULL, it sorts before values of every type.
void DueRows::select(Writer& text, const Range& range) const {
    std::string_view glue = " WHERE ";
    text << "SELECT " << expressions(columns()) << " FROM " << builder_.table();
    for (std::size_t i = 0; i < range.equal; ++i) {
        text << glue << builder_.column(order_[i].role) << " IS " << order_[i].behind;
        glue = " AND ";
    }
    if (range.behind) {
        const auto& column = order_[range.equal];
        const bool given =
            column.role == Role::id || (column.role == Role::retry_after && !builder_.undated());
        text << glue << builder_.column(column.role) << (given ? " > " : " > COALESCE(")
             << column.behind << (given ? "" : ", -9e999)");
        glue = " AND ";
    }
    builder_.due(text, glue, readable_, range.instants);
    text << " ORDER BY " << builder_.claim_order() << " LIMIT " << Parameter::limit;
}

Statement DueRows::select(const std::vector<Range>& ranges) const {
    Writer text(dialect_);
    if (ranges.size() == 1) {
        select(text, ranges.front());
    } else {
        std::string_view glue;
        for (const auto& range : ranges) {
            text << glue << "SELECT * FROM (";
            select(text, range);
            text << ")";
            glue = " UNION ALL ";
        }
        text << " LIMIT " << Parameter::limit;
    }
    return text.returns(outputs(columns())).done();
}

Statement DueRows::first() const {
    const std::size_t equal = by_priority_ ? 1 : 0;
    if (builder_.undated() && (by_priority_ || !table_.has(Role::priority)))
        return select({{equal, false, Instants::null}, {equal, false, Instants::given}});
    return select({{equal, false, instants(equal)}});
}

Statement DueRows::head() const {
    Writer text(dialect_);
    text << "SELECT " << expressions(columns()) << " FROM " << builder_.table() << " WHERE "
         << builder_.column(Role::id) << " = ";
    builder_.head(text, readable_);
    builder_.due(text, " AND ");
    builder_.none_leased(text, " AND ");
    return text.returns(outputs(columns())).done();
}

// Chooses the retry_after filter for a range that fixes the first `equal` sort columns.
Instants DueRows::instants(std::size_t equal) const {
    const auto& column = order_[equal];
    if (column.role == Role::id) return Instants::unasked;
    const bool any = column.role == Role::priority && builder_.undated();
    return any ? Instants::any : Instants::given;
}

Statement DueRows::behind() const {
    std::vector<Range> ranges;
    for (std::size_t equal = order_.size(); equal-- > (by_priority_ ? 1U : 0U);)
        ranges.push_back({equal, true, instants(equal)});
    return select(ranges);
}

Statement DueRows::next_priority() const {
    if (!by_priority_) return {};
    const std::string priority = builder_.column(Role::priority);
    Writer text(dialect_);
    text << "SELECT " << priority << " FROM " << builder_.table() << " WHERE " << priority
         << " > COALESCE(" << Parameter::behind_priority << ", -9e999)";
    builder_.unfinished_rows(text, " AND ");
    text << " ORDER BY " << priority << " LIMIT 1";
    return text.returns({Output::priority}).done();
}

// CROSS JOIN fixes the join order, so SQLite does one lookup by id per list element.
Statement still_due(
    const Dialect& dialect, const Table& table, const SqlBuilder& builder,
    std::string_view readable) {
    auto columns = builder.results(0);
    if (table.strategy() == ClaimStrategy::advisory)
        columns.push_back({builder.lock_key(), Output::key});
    Writer text(dialect);
    text << "SELECT " << expressions(columns) << " FROM (SELECT value AS rowq_id FROM json_each("
         << Parameter::ids << ")) CROSS JOIN " << builder.table()
         << (table.all_groups() ? " AS rowq_row WHERE " : " WHERE ") << builder.column(Role::id)
         << " = rowq_id";
    const auto own =
        table.all_groups() ? builder.of_group("rowq_row." + builder.column(Role::queue)) : builder;
    own.due(text, " AND ");
    if (table.fifo()) {
        text << " AND " << builder.column(Role::id) << " = ";
        own.head(text, readable);
    }
    return text.returns(outputs(columns)).done();
}

Statement take(const Dialect& dialect, const Table& table, const SqlBuilder& builder) {
    const bool lease = table.strategy() == ClaimStrategy::lease;
    const bool counts = table.strategy() != ClaimStrategy::row_lock && table.has(Role::attempt);
    if (!lease && !counts) return {};
    Writer text(dialect);
    text << "UPDATE " << builder.table() << " SET ";
    if (lease)
        builder.set_lease(text);
    else
        text << builder.next_attempt();
    text << " WHERE " << builder.column(Role::id) << " IN (SELECT value FROM json_each("
         << Parameter::ids << "))";
    return text.done();
}

Statement clear_ended(const Dialect& dialect, const SqlBuilder& builder) {
    Writer text(dialect);
    text << "UPDATE " << builder.table() << " SET " << builder.column(Role::locked_until)
         << " = NULL";
    builder.lease_ended(text, " WHERE ");
    return text.done();
}

// Visits the FIFO groups with one index lookup each, until `limit` have a claimable head. Takes no
// locks: SQLite has a single writer, and file locks are acquired later.
Statement free_groups(
    const Dialect& dialect, const SqlBuilder& builder, std::string_view readable,
    std::string_view dead_letter, bool behind) {
    const std::string group = builder.column(Role::queue);
    const std::string first = " ORDER BY " + group + " LIMIT 1)";
    Writer text(dialect);
    const auto next = [&]() -> Writer& {
        text << "(SELECT " << group << " FROM " << builder.table() << " WHERE "
             << builder.unfinished();
        builder.in_queue(text, " AND ");
        return text << " AND " << group;
    };
    text << "WITH RECURSIVE rowq_groups(rowq_group) AS (SELECT ";
    if (behind)
        next() << " > " << Parameter::group;
    else
        next() << " IS NOT NULL";
    text << first << " UNION ALL SELECT ";
    next() << " > rowq_group" << first
           << " FROM rowq_groups WHERE rowq_group IS NOT NULL) SELECT rowq_group FROM rowq_groups"
              " WHERE ";
    if (!dead_letter.empty() && !builder.ordered_by_key())
        text << "rowq_group <> " << Parameter::destination << " AND ";
    builder.of_group("rowq_group").free_head(text, readable);
    text << " LIMIT " << Parameter::limit;
    return text.returns({Output::group}).done();
}

} // namespace

void add_sqlite_claim(
    Statements& statements, const Dialect& dialect, const Table& table, const Catalog& catalog,
    std::string_view readable, std::string_view dead_letter) {
    const SqlBuilder builder(dialect, table, catalog, true);
    if (table.all_groups()) {
        statements.free_groups = free_groups(dialect, builder, readable, dead_letter, false);
        statements.free_groups_behind = free_groups(dialect, builder, readable, dead_letter, true);
    }
    const DueRows due(dialect, table, catalog, readable);
    if (table.fifo()) {
        if (table.strategy() == ClaimStrategy::lease)
            statements.before_claim.push_back(clear_ended(dialect, builder));
        statements.candidates = due.head();
    } else {
        statements.candidates = due.first();
        statements.candidates_behind = due.behind();
        statements.next_priority = due.next_priority();
    }
    if (table.strategy() != ClaimStrategy::lease)
        statements.still_due = still_due(dialect, table, builder, readable);
    statements.take = take(dialect, table, builder);
}

} // namespace rowq::detail::sql
