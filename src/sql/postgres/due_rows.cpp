// PostgreSQL: builds the index range scans for due rows, per priority or after a cursor.
#include "sql/postgres/due_rows.hpp"

#include "sql/postgres/fifo.hpp"

#include <functional>
#include <vector>

namespace rowq::detail::sql {

namespace {

// The number of priorities that get their own index scan. Any further ones are read as one range.
constexpr std::string_view max_priorities = "100";

using Condition = std::function<void(Writer&)>;

struct DueRange {
    Condition condition; // writes the first condition after WHERE; required
    Instants instants;
};

// Writes one SELECT per range, combined with UNION ALL.
void select(
    Writer& text, const SqlBuilder& builder, std::string_view columns, std::string_view locking,
    const std::vector<DueRange>& ranges) {
    const auto scan = builder.for_ordered_scan();
    const bool several = ranges.size() > 1;
    std::string_view glue;
    for (std::size_t i = 0; i < ranges.size(); ++i) {
        if (several) text << glue << "SELECT * FROM (";
        text << "SELECT " << columns << " FROM " << builder.table() << " WHERE ";
        ranges[i].condition(text);
        scan.due(text, " AND ", "", ranges[i].instants);
        text << " ORDER BY " << scan.scan_order() << " LIMIT " << Parameter::limit << locking;
        if (several) text << ") AS rowq_range" << std::to_string(i + 1);
        glue = " UNION ALL ";
    }
    if (several) text << " LIMIT " << Parameter::limit;
}

} // namespace

PostgresDueRows::PostgresDueRows(const Dialect& dialect, const Table& table, const Catalog& catalog)
    : table_(table), catalog_(catalog), builder_(dialect, table, catalog, false) {
    if (!table.has(Role::priority)) return;
    const auto* priority = catalog.find(table.column(Role::priority));
    loose_priority_ = priority == nullptr || priority->nullable;
    by_priority_ = !loose_priority_ && table.has(Role::retry_after) &&
                   serves_claim_order(dialect, table, catalog);
}

// Writes a recursive CTE that lazily lists the queue's priorities, with one index lookup each.
void PostgresDueRows::all_priorities(Writer& text) const {
    const std::string priority = builder_.column(Role::priority);
    text << "WITH RECURSIVE rowq_priorities(rowq_priority, rowq_number) AS ((SELECT " << priority
         << ", 1 FROM " << builder_.table();
    builder_.unfinished_rows(text, " WHERE ");
    text << " ORDER BY " << priority << " LIMIT 1) UNION ALL SELECT (SELECT " << priority
         << " FROM " << builder_.table() << " WHERE " << priority << " > rowq_priority";
    builder_.unfinished_rows(text, " AND ");
    text << " ORDER BY " << priority
         << " LIMIT 1), rowq_number + 1 FROM rowq_priorities WHERE rowq_priority IS NOT NULL"
            " AND rowq_number < "
         << max_priorities << ") ";
}

void PostgresDueRows::first(
    Writer& text, std::string_view columns, std::string_view locking) const {
    if (!by_priority_) return builder_.select_due(text, columns, "", locking);
    const std::string priority = builder_.column(Role::priority);
    const auto of_one = [&](Writer& to) { to << priority << " = rowq_priority"; };
    const auto of_the_rest = [&](Writer& to) {
        to << priority
           << " > (SELECT rowq_priority FROM rowq_priorities WHERE rowq_number = " << max_priorities
           << ")";
    };
    std::vector<DueRange> ranges{{of_one, Instants::given}};
    if (builder_.undated()) ranges.push_back({of_one, Instants::null});
    all_priorities(text);
    text << "SELECT * FROM (SELECT rowq_row.* FROM rowq_priorities CROSS JOIN LATERAL (";
    select(text, builder_, columns, locking, ranges);
    text << ") AS rowq_row) AS rowq_first UNION ALL SELECT * FROM (";
    select(
        text, builder_, columns, locking,
        {{of_the_rest, builder_.undated() ? Instants::any : Instants::given}});
    text << ") AS rowq_rest LIMIT " << Parameter::limit;
}

void PostgresDueRows::behind(
    Writer& text, std::string_view columns, std::string_view locking) const {
    if (builder_.undated()) return behind_undated(text, columns, locking);
    const auto row = [&](Writer& to) {
        to << "(" << builder_.claim_order() << ") > (";
        if (table_.has(Role::priority)) to << Parameter::behind_priority << ", ";
        if (table_.has(Role::retry_after)) to << Parameter::behind_retry_after << ", ";
        to << Parameter::behind_id << ")";
    };
    select(text, builder_, columns, locking, {{row, Instants::given}});
}

// A NULL retry_after sorts last but never compares as greater, so such rows need their own ranges:
// one for a cursor that is among them, and one for a cursor that is before them.
void PostgresDueRows::behind_undated(
    Writer& text, std::string_view columns, std::string_view locking) const {
    const std::string priority =
        table_.has(Role::priority) ? builder_.column(Role::priority) : std::string();
    const std::string id = builder_.column(Role::id);
    const auto cast = [&](Writer& to, Parameter parameter, Role role) {
        const auto* column = catalog_.find(table_.column(role));
        to << "CAST(" << parameter << " AS " << postgres_any_length(column) << ")";
    };
    const auto in_priority = [&](Writer& to) -> Writer& {
        if (!priority.empty()) to << priority << " = " << Parameter::behind_priority << " AND ";
        return to;
    };
    const auto dated = [&](Writer& to) {
        in_priority(to) << "(" << builder_.column(Role::retry_after) << ", " << id << ") > ("
                        << Parameter::behind_retry_after << ", " << Parameter::behind_id << ")";
    };
    const auto among_undated = [&](Writer& to) {
        in_priority(to) << id << " > CASE WHEN ";
        cast(to, Parameter::behind_retry_after, Role::retry_after);
        to << " IS NULL THEN ";
        cast(to, Parameter::behind_id, Role::id);
        to << " END";
    };
    const auto all_undated = [&](Writer& to) {
        cast(in_priority(to), Parameter::behind_retry_after, Role::retry_after);
        to << " IS NOT NULL";
    };
    const auto next_priorities = [&](Writer& to) {
        to << priority << " > " << Parameter::behind_priority;
    };
    std::vector<DueRange> ranges{
        {dated, Instants::given}, {among_undated, Instants::null}, {all_undated, Instants::null}};
    if (!priority.empty()) ranges.push_back({next_priorities, Instants::any});
    select(text, builder_, columns, locking, ranges);
}

} // namespace rowq::detail::sql
