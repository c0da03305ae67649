#include "operations/sql/job_queries.hpp"

#include "core/storage/sql/claims/predicates.hpp"

namespace rowq::detail::sql {

namespace {

// `value` if the condition is met or empty, otherwise NULL.
Sql value_if(const Sql& condition, const Sql& value) {
    return condition.empty() ? value : "CASE WHEN " + condition + " THEN " + value + " END";
}

std::string column_or_null(const TableSql& t, Role role) {
    return t.has(role) ? t.column(role) : "NULL";
}

Sql limit_of(std::int64_t rows) { return " LIMIT " + Sql::value(rows); }

// The aliases keep ORDER BY from taking an expression for the column that it is made of.
Sql select_failure_columns(const TableSql& t, const Sql& condition) {
    const std::vector<Sql> columns{
        t.id,
        value_if(condition, last_error_of_job(t)) + " AS rowq_error",
        t.has(Role::kind) ? "SUBSTR(" + kind_of_job(t) + ", 1, 255)" : "''",
        queue_of_job(t) + " AS rowq_queue",
        t.has(Role::errors) ? t.dialect.last_failure(t.column(Role::errors), "time") : "NULL",
        column_or_null(t, t.has(Role::failed_at) ? Role::failed_at : Role::processed_at)};
    return "SELECT " + separated(columns, ", ");
}

} // namespace

Sql from_id_range(const TableSql& t, const Value& after, const Value& last) {
    const auto bound = [&](const char* comparison, const Value& id) {
        return std::holds_alternative<Null>(id) ? Sql() : t.id + comparison + Sql::value(id);
    };
    return " FROM " + t.name + where({bound(" > ", after), bound(" <= ", last)});
}

Statement select_nth_id(const TableSql& t, const Value& after, std::int64_t count) {
    return t.statement(
        "SELECT " + t.id + from_id_range(t, after, {}) + " ORDER BY " + t.id + " LIMIT 1 OFFSET " +
        Sql::value(count - 1));
}

Statement select_id_bounds(const TableSql& t) {
    const auto bound = [&](const std::string& function) {
        return "(SELECT " + function + "(" + t.id + ") FROM " + t.name + ")";
    };
    return t.statement("SELECT " + bound("min") + ", " + bound("max"));
}

Statement select_excess_row(const TableSql& t, const Sql& rows, std::int64_t count) {
    return t.statement("SELECT 1" + rows + " LIMIT 1 OFFSET " + Sql::value(count));
}

Statement select_next_key(const TableSql& t, const JobScan& scan, const KeyRange& range) {
    return t.statement(
        "SELECT " + scan.key.at(range.prefix.size()).name + from_key_range(t, scan, range) +
        " LIMIT 1");
}

static Sql select_walked_columns(
    const JobView& view, const JobScan& scan, const Sql& match, const Sql& state) {
    const TableSql& t = view.t;
    Sql future = "NULL";
    if (scan.due_column)
        future =
            value_if(t.column(Role::due_at) + " > " + t.time(Role::due_at, Parameter::now), "1");
    Sql text = "SELECT " + match + " AS rowq_match, " + state + " AS rowq_state, " + future +
               " AS rowq_future";
    for (const auto& column : scan.key) text << ", " << column.name;
    return text;
}

Statement select_job_keys(
    const JobView& view, const JobScan& scan, const KeyRange& range, const Sql& condition,
    std::int64_t limit) {
    const Sql match = value_if(conjunction({scan.member, condition}), "1");
    return view.t.statement(
        select_walked_columns(view, scan, match, job_state(view)) +
        from_key_range(view.t, scan, range) + limit_of(limit));
}

// One statement, so that both parts see the same rows.
Statement select_last_key_unless_any_matches(
    const JobView& view, const JobScan& scan, const KeyRange& range, const Sql& condition,
    std::int64_t limit) {
    const Sql rows = from_key_range(view.t, scan, range);
    return view.t.statement(
        "SELECT * FROM (" + select_walked_columns(view, scan, "NULL", "NULL") + rows +
        " LIMIT 1 OFFSET " + Sql::value(limit - 1) +
        ") AS rowq_last WHERE NOT EXISTS (SELECT 1 FROM (SELECT " +
        value_if(conjunction({scan.member, condition}), "1") + " AS rowq_match" + rows +
        limit_of(limit) + ") AS rowq_window WHERE rowq_match IS NOT NULL)");
}

Statement select_highest_ids(
    const JobView& view, std::span<const std::pair<JobScan, KeyRange>> ranges, const Value& before,
    const Sql& condition, std::int64_t limit) {
    const TableSql& t = view.t;
    using Test = KeyRange::Test;
    const bool is_first = std::holds_alternative<Null>(before);
    const Sql highest = " ORDER BY rowq_id DESC" + limit_of(limit);
    const auto from = [&](const JobScan& scan, const KeyRange& range) -> Sql {
        // An index that has the ids in order is read backwards. The rows of any other are sorted.
        if (scan.key.size() == range.prefix.size() + 1) {
            const KeyRange rest{range.prefix, is_first ? Test::not_null : Test::below, {before}};
            return from_key_range(t, scan, rest, !scan.key.back().descending) + limit_of(limit);
        }
        const Sql bound = is_first ? Sql(t.id + " IS NOT NULL") : t.id + " < " + Sql::value(before);
        return " FROM " + t.hinted(scan.index) + where({in_key_range(t, scan, range), bound}) +
               highest;
    };
    std::vector<Sql> parts;
    for (const auto& [scan, range] : ranges)
        parts.push_back(
            "SELECT rowq_id FROM (SELECT " + t.id + " AS rowq_id" + from(scan, range) +
            ") AS rowq_range");
    return t.statement(
        "SELECT " + t.id + ", " + job_state(view) + ", " + value_if(condition, "1") + " FROM (" +
        separated(parts, " UNION ") + highest + ") AS rowq_ids JOIN " + t.name + " ON " + t.id +
        " = rowq_id ORDER BY rowq_id DESC");
}

Statement select_jobs(
    const JobView& view, const JobFilter& filter, std::size_t payload_bytes, bool all_columns) {
    const TableSql& t = view.t;
    Sql payload = "NULL";
    if (t.has(Role::payload) && payload_bytes > 0)
        payload = "SUBSTR(" + payload_as_string(t) + ", 1, " +
                  Sql::value(static_cast<std::int64_t>(payload_bytes)) + ")";
    std::vector<Sql> columns{
        t.id,
        queue_of_job(t),
        job_state(view),
        column_or_null(t, Role::attempt),
        column_or_null(t, Role::due_at),
        payload,
        all_columns ? column_or_null(t, Role::last_error) : last_error_of_job(t),
        column_or_null(t, Role::errors),
        column_or_null(t, Role::locked_by),
        t.has(Role::kind) ? t.as_text(t.column(Role::kind)) : "NULL",
        column_or_null(t, t.has(Role::failed_at) ? Role::failed_at : Role::processed_at),
        key_of_job(t) + " AS rowq_key"};
    for (const auto& column : t.catalog.columns) {
        if (all_columns) columns.emplace_back(t.dialect.quote(column.name));
    }
    // IS TRUE keeps this a lookup by id.
    JobFilter others = filter;
    others.ids = JobIds::any();
    const Sql condition = matches_filter(view, others);
    return t.statement(
        "SELECT " + separated(columns, ", ") + " FROM " + t.name +
        where(
            {id_among(t, filter.ids.list()),
             condition.empty() ? "" : "(" + condition + ") IS TRUE"}));
}

Statement select_job_counts(
    const JobView& view, const Sql& rows, const Sql& member, std::optional<std::int64_t> limit) {
    const TableSql& t = view.t;
    const bool has_due = t.has(Role::due_at), has_created = t.has(Role::created_at);
    Sql columns = queue_of_job(t) + " AS rowq_queue, " +
                  value_if(conjunction({member, passes_filter(t)}), job_state(view)) +
                  " AS rowq_state";
    if (has_due) columns << ", " << t.column(Role::due_at) << " AS rowq_due";
    if (has_created)
        columns << ", "
                << value_if(
                       has_due ? t.column(Role::due_at) + " IS NULL" : "",
                       t.column(Role::created_at))
                << " AS rowq_created";
    const std::string kind = t.has(Role::kind) ? ", rowq_kind" : "";
    if (!kind.empty())
        columns << ", " << t.dialect.exact_text("SUBSTR(" + kind_of_job(t) + ", 1, 255)")
                << " AS rowq_kind";
    return t.statement(
        Sql("SELECT rowq_queue, rowq_state, count(*), ") + (has_due ? "min(rowq_due)" : "NULL") +
        ", " + (has_created ? "min(rowq_created)" : "NULL") + (kind.empty() ? ", NULL" : kind) +
        " FROM (SELECT " + columns + rows + (limit ? limit_of(*limit) : Sql()) +
        ") AS rowq_jobs GROUP BY rowq_queue, rowq_state" + kind);
}

Statement select_failures(
    const TableSql& t, const JobScan& scan, const KeyRange& range, const Sql& condition,
    std::int64_t limit) {
    return t.statement(
        select_failure_columns(t, condition) + from_key_range(t, scan, range, true) +
        limit_of(limit));
}

Statement select_failures(const TableSql& t, std::span<const Id> ids, const Sql& condition) {
    return t.statement(
        select_failure_columns(t, condition) + " FROM " + t.name + where({id_among(t, ids)}));
}

} // namespace rowq::detail::sql
