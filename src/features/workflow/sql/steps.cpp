#include "features/workflow/sql/steps.hpp"

#include "core/storage/sql/claims/predicates.hpp"
#include "features/workflow/sql/fragments.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

namespace rowq::detail::sql {

Statement remove_step(const WorkflowSql& w, const Promise& step) {
    return w.table().statement(
        "DELETE FROM " + w.promises() + w.where_key(step) +
        " AND ordinal + 0 = " + Sql::value(step.ordinal));
}

// A claim counts its attempt, so the row shows the next one. The loss of a lock needs no test, because the
// worker sees its connection close.
static Sql where_job_may_go_on(
    const WorkflowSql& w, const Id& job, int attempt, bool reads_requests) {
    Sql condition = "1 = 1";
    if (reads_requests)
        condition = "NOT EXISTS (SELECT 1 FROM " + w.control().qualified(cancel_requests_table) +
                    where({w.table_key(), "job_id = " + Sql::value(rowq::to_string(job))}) + ")";
    if (w.table().uses(ClaimStrategy::lease)) {
        Sql is_held = has_lease(w.table());
        if (w.table().has(Role::attempt))
            is_held << " AND " << w.table().attempt_number()
                    << " - 1 <= " << Sql::value(std::int64_t{attempt});
        condition << " AND EXISTS (SELECT 1 FROM " << w.table().name
                  << where({w.table().id + " = " + id_value(w, job), "(" + is_held + ") IS TRUE"})
                  << ")";
    }
    return w.control().pick("", " FROM DUAL", "") + where({condition});
}

Statement select_if_job_may_go_on(
    const WorkflowSql& w, const Id& job, int attempt, bool reads_requests) {
    return w.table().statement("SELECT 1" + where_job_may_go_on(w, job, attempt, reads_requests));
}

Statement add_step_if_job_may_go_on(
    const WorkflowSql& w, const Promise& step, const Id& job, int attempt, bool reads_requests) {
    Sql text = w.control().pick("INSERT INTO ", "INSERT IGNORE INTO ", "INSERT INTO ") +
               w.promises() + " (" + joined(promise_columns(), ", ") + ", table_name) SELECT ";
    for (auto& value : WorkflowSql::values(step)) text << Sql::value(std::move(value)) << ", ";
    text << w.control().job_table_key() << where_job_may_go_on(w, job, attempt, reads_requests)
         << w.control().pick(" ON CONFLICT DO NOTHING", "", " ON CONFLICT DO NOTHING");
    return w.table().statement(text);
}

// Hexadecimal digits mean the same under every setting of the session.
static std::string bytes_literal(const WorkflowSql& w, std::string_view bytes) {
    const std::span digits(reinterpret_cast<const unsigned char*>(bytes.data()), bytes.size());
    return fmt::format(
        fmt::runtime(w.control().pick("decode('{:02x}', 'hex')", "X'{:02x}'", "X'{:02x}'")),
        fmt::join(digits, ""));
}

static std::string where_step_is(const WorkflowSql& w, const Promise& step) {
    const auto text = [&](std::string_view value) {
        return fmt::format(
            fmt::runtime(w.control().pick("convert_from({}, 'UTF8')", "{}", "CAST({} AS text)")),
            bytes_literal(w, value));
    };
    return fmt::format(
        " WHERE owner = {} AND name = {} AND {} AND ordinal + 0 = {}", text(step.owner),
        text(step.name), w.key_end(), step.ordinal);
}

std::string change_step_as_text(const WorkflowSql& w, const Promise& from, const Promise& to) {
    return fmt::format(
        "UPDATE {} SET state = {}, value = {}, ordinal = {}, changed_us = {}{}", w.promises(),
        state_code(to.state), to.value ? bytes_literal(w, *to.value) : "NULL", to.ordinal,
        to.changed_at.time_since_epoch().count(), where_step_is(w, from));
}

std::string select_step_as_text(const WorkflowSql& w, const Promise& step) {
    return "SELECT 1 FROM " + w.promises() + where_step_is(w, step);
}

// The first condition is that of workflow::Record::lifts_deadline(). The key of a parallel call ends
// with a colon, and that of a member with its name.
Statement select_any_step(const TableSql& t, const ControlSql& control, const Id& job) {
    const auto lifts_deadline = fmt::format(
        "name NOT LIKE '%:j%' OR call_type NOT IN ('s', 'p') OR "
        "state = {} AND (call_type = 's' OR name LIKE '%:j%:_%')",
        static_cast<int>(ResultState::done));
    return t.statement(
        "SELECT CASE WHEN " + lifts_deadline + " THEN 1 ELSE 0 END AS rowq_lifts FROM " +
        control.qualified(promises_table) +
        " WHERE owner = " + Sql::value(owner::of(owner::steps, rowq::to_string(job))) +
        " AND (name LIKE '%:j%' OR name LIKE '%:b%')" +
        " AND (table_name = " + control.job_table_key() + ") IS TRUE ORDER BY 1 DESC LIMIT 1");
}

} // namespace rowq::detail::sql
