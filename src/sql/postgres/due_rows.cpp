// PostgreSQL: builds the index range scans for due rows, per priority or after a cursor.
#include "sql/postgres/due_rows.hpp"

#include "sql/postgres/lists.hpp"
#include "sql/postgres/settle_and_renew.hpp"
#include "sql/predicates.hpp"

namespace rowq::detail::sql {

namespace {

// The number of priorities that get their own index scan. Any further ones are read as one range.
constexpr const char* max_priorities = "100";

struct DueRange {
    Sql condition;
    DueTime time = DueTime::past_or_null;
};

// One SELECT per range, combined with UNION ALL.
Sql select_due_ranges(
    const TableSql& t, const Sql& columns, const Sql& locking,
    const std::vector<DueRange>& ranges) {
    const auto scan = ordered_scan(t);
    std::vector<Sql> parts;
    for (const auto& [condition, time] : ranges) {
        Sql select =
            "SELECT " + columns + " FROM " + t.name +
            where({condition, scan.filter, is_claimable(t, time), postgres_is_unguarded(t)}) +
            scan.order_by + " LIMIT " + Parameter::limit + locking;
        if (ranges.size() == 1) return select;
        parts.push_back(
            "SELECT * FROM (" + select + ") AS rowq_range" + std::to_string(parts.size() + 1));
    }
    return separated(parts, " UNION ALL ") + " LIMIT " + Parameter::limit;
}

// A recursive CTE that lazily lists the queue's priorities, with one index lookup each.
Sql with_priorities(const TableSql& t) {
    const std::string priority = t.column(Role::priority);
    const auto first = [&](const Sql& condition) {
        return " FROM " + t.name + where({condition, in_queue(t), is_pending(t)}) + " ORDER BY " +
               priority + " LIMIT 1)";
    };
    return "WITH RECURSIVE rowq_priorities(rowq_priority, rowq_number) AS ((SELECT " + priority +
           ", 1" + first("") + " UNION ALL SELECT (SELECT " + priority +
           first(priority + " > rowq_priority") +
           ", rowq_number + 1 FROM rowq_priorities WHERE rowq_priority IS NOT NULL" +
           " AND rowq_number < " + max_priorities + ") ";
}

// A NULL retry_after sorts last but never compares as greater, so such rows need their own ranges:
// one for a cursor that is among them, and one for a cursor that is before them.
std::vector<DueRange> ranges_after_nullable_cursor(const TableSql& t) {
    const auto cast = [&](Parameter parameter, Role role) {
        return "CAST(" + parameter + " AS " +
               postgres_widest_type(t.catalog.find(t.table.column(role))) + ")";
    };
    const Sql time = cast(Parameter::cursor_order, Role::retry_after);
    const Sql later = "(" + t.column(Role::retry_after) + ", " + t.id + ") > (" +
                      Parameter::cursor_order + ", " + Parameter::cursor_id + ")";
    const Sql among_nulls = t.id + " > CASE WHEN " + time + " IS NULL THEN " +
                            cast(Parameter::cursor_id, Role::id) + " END";
    std::vector<DueRange> ranges{
        {later, DueTime::past},
        {among_nulls, DueTime::null},
        {time + " IS NOT NULL", DueTime::null}};
    if (!t.has(Role::priority)) return ranges;
    const std::string priority = t.column(Role::priority);
    for (auto& range : ranges)
        range.condition = priority + " = " + Parameter::cursor_priority + " AND " + range.condition;
    ranges.push_back({priority + " > " + Parameter::cursor_priority});
    return ranges;
}

// Looks up the chosen ids one by one. GROUP BY merges different spellings of an id, and IS TRUE
// makes the planner look each row up by id only.
Sql select_chosen_rows(const TableSql& t, const Sql& columns, const Sql& locking) {
    const Sql list = t.table.has_binary_ids() ? "ARRAY(" + t.binary_ids(Parameter::chosen_ids) + ")"
                                              : "CAST(" + Parameter::chosen_ids + " AS " +
                                                    postgres_widest_type(t.find(Role::id)) + "[])";
    return "SELECT rowq_row.* FROM (SELECT rowq_choice FROM unnest(" + list +
           ") WITH ORDINALITY AS rowq_list(rowq_choice, rowq_rank) GROUP BY rowq_choice" +
           " ORDER BY min(rowq_rank)) AS rowq_chosen CROSS JOIN LATERAL (SELECT " + columns +
           " FROM " + t.name + " WHERE " + t.id + " = rowq_choice AND (" +
           conjunction({in_queue(t), is_claimable(t), postgres_is_unguarded(t)}) +
           ") IS TRUE LIMIT 1" + locking + ") AS rowq_row LIMIT " + Parameter::limit;
}

} // namespace

// "retry_after IS NULL OR retry_after <= now" is not one index range, so the query reads the two
// ranges separately. Across several priorities, the condition filters an ordered scan instead.
Sql postgres_due_rows(const TableSql& t, const Sql& columns, const Sql& locking) {
    if (t.table.has_custom_claim()) return select_chosen_rows(t, columns, locking);
    const auto select = [&](const Sql& condition, DueTime time) {
        return select_due_ranges(t, columns, locking, {{condition, time}});
    };
    // The key is matched as a range, so a narrower scan would still read to the end of the key.
    if (t.table.reads_by_key()) return select("", DueTime::past_or_null);
    const bool nullable = t.sorts_by_due_time() && t.nullable(Role::retry_after);
    if (!t.scans_by_priority()) {
        if (!nullable || t.has(Role::priority)) return select("", DueTime::past_or_null);
        return "SELECT * FROM (" + select("", DueTime::past) +
               ") AS rowq_first UNION ALL SELECT * FROM (" + select("", DueTime::null) +
               ") AS rowq_second LIMIT " + Parameter::limit;
    }
    const std::string priority = t.column(Role::priority);
    std::vector<DueRange> ranges{{priority + " = rowq_priority", DueTime::past}};
    if (nullable) ranges.push_back({priority + " = rowq_priority", DueTime::null});
    const Sql rest =
        priority +
        " > (SELECT rowq_priority FROM rowq_priorities WHERE rowq_number = " + max_priorities + ")";
    return with_priorities(t) +
           "SELECT * FROM (SELECT rowq_row.* FROM rowq_priorities CROSS JOIN LATERAL (" +
           select_due_ranges(t, columns, locking, ranges) +
           ") AS rowq_row) AS rowq_first UNION ALL SELECT * FROM (" +
           select(rest, DueTime::past_or_null) + ") AS rowq_rest LIMIT " + Parameter::limit;
}

Sql postgres_due_rows_after(const TableSql& t, const Sql& columns, const Sql& locking) {
    if (t.sorts_by_due_time() && t.nullable(Role::retry_after))
        return select_due_ranges(t, columns, locking, ranges_after_nullable_cursor(t));
    std::vector<Sql> cursor;
    for (const auto& column : t.sort_columns()) cursor.emplace_back(column.cursor);
    const Sql after = "(" + t.claim_order() + ") > (" + separated(cursor, ", ") + ")";
    return select_due_ranges(t, columns, locking, {{after}});
}

} // namespace rowq::detail::sql
