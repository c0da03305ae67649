// The functions of described_tables.hpp that need more than rowq::core.
#include "core/storage/sql/push/insert.hpp"
#include "operations/sql/bulk_actions.hpp"
#include "operations/sql/job_queries.hpp"
#include "support/described_tables.hpp"

namespace rowq::test {

namespace sql = detail::sql;

std::vector<std::pair<std::string, detail::sql::Statement>> other_statements(
    const detail::sql::Dialect& dialect, const detail::TableSpec& table) {
    const sql::JobView view{{dialect, table}};
    return {
        {"insert", detail::sql::insert_jobs({dialect, table}, {})},
        {"insert with everything",
         detail::sql::insert_jobs({dialect, table}, {true, true, true, true})},
        {"stats", sql::select_job_counts(view, sql::from_id_range(view.t, {}, {}), {}, {})}};
}

std::vector<std::pair<std::string, detail::sql::Statement>> bulk_statements(
    const detail::sql::Dialect& dialect, const DescribedTable& described,
    const detail::sql::Catalog& catalog) {
    std::vector<std::pair<std::string, sql::Statement>> named;
    const auto add = [&](const std::string& event, const sql::BulkStatements& statements) {
        named.emplace_back(event + ": find", statements.find);
        named.emplace_back(event + ": find after a row", statements.find_after);
        named.emplace_back(event + ": lock", statements.lock);
        for (const auto& statement : statements.change)
            named.emplace_back(event + ": change", statement);
        for (const auto& statement : statements.move)
            named.emplace_back(event + ": move", statement);
    };
    const auto& table = described.table;
    named.emplace_back("insert two rows", detail::sql::insert_jobs({dialect, table}, {}, 2));
    const bool has_groups = table.has(detail::Role::queue);
    const auto dead_letters = table.named(described.dead_letter);
    const sql::JobView view{{dialect, table, catalog}};
    const sql::JobView source{
        .t = {dialect, has_groups ? table : dead_letters, catalog},
        .is_redrive_source = !has_groups || !described.dead_letter.empty()};
    JobFilter filter;
    if (has_groups && source.is_redrive_source) filter.queue = described.dead_letter;
    add("redrive", sql::redrive_statements(source, filter, view.t, true));
    if (table.has(detail::Role::processed_at))
        add("purge", sql::delete_statements(view, {.state = JobState::done}, Timestamp{}));
    return named;
}

} // namespace rowq::test
