// A failed push leaves nothing in the database, so a table that rejects every job looks idle. A trial
// insert would use up an id and fire triggers, so these checks read the catalog instead.
#include "core/engine/preflight/topology.hpp"
#include "core/foundation/base/value_conversions.hpp"
#include "core/storage/sql/schema/column_types.hpp"
#include "features/control/schema.hpp"
#include "operations/admin/doctor/examination.hpp"

namespace rowq::detail::admin {

namespace {

// An application often fills its own table with its own statements and user.
Severity severity_for_pushes(const Target& target) {
    return is_standard_table(target.catalog) ? Severity::warning : Severity::info;
}

void add_missing_push_grant(Examination& exam, const std::string& grant) {
    exam.add_missing_privileges(
        severity_for_pushes(exam.target()), "the database user cannot push jobs",
        "for this user: " + grant);
}

} // namespace

void check_push(Examination& exam) {
    const Target& target = exam.target();
    const auto t = target.table_sql();
    if (!t.has(Role::payload)) return; // each job then supplies its own columns
    for (const auto& column : target.catalog.columns) {
        if (column.nullable || sql::is_filled_by_database(column) ||
            t.table.find_named(column.name) != nullptr)
            continue;
        exam.add_example(
            {"required_column",
             severity_for_pushes(target),
             "a NOT NULL column has no default, so a push fails unless it or a trigger sets the column",
             {{"column", column.name}},
             "give the column a default; or, if it is always set, describe it as a header column"});
    }
    if (exam.database().kind() == db::Kind::sqlite) return;
    const sql::FeaturePrivilege insert{
        "pushes", sql::grant_pushing(t), sql::insert_privilege_test(t)};
    if (lacks_privilege(exam, insert)) add_missing_push_grant(exam, insert.grant);
}

// Each node of Citus draws from a range of its own, which the coordinator's sequence does not show.
void check_ids(Examination& exam) {
    const auto t = exam.target().table_sql();
    const auto* id = t.find(Role::id);
    if (id == nullptr || !sql::is_sequence(*id) || !sql::is_integer(*id)) return;
    if (preflight::is_in_distributed_schema(exam.database(), t.table)) return;
    std::string sequence;
    if (const auto select = exam.queries().id_sequence(t)) {
        const auto found = exam.read(*select);
        sequence = found.rows() > 0 ? as_text(found.at(0, 0)).value_or("") : "";
        if (sequence.empty()) return exam.skip("the id column does not own its sequence");
        if (as_integer(found.at(0, 1)) == 0)
            add_missing_push_grant(exam, "GRANT USAGE ON SEQUENCE " + sequence);
    }
    const auto grant = sequence.empty() ? "" : sql::grant_reading(sequence);
    control::Schema schema(exam.database(), t.table.name());
    const bool reads_finished_jobs =
        schema.locate(sql::promises_table) == control::TableAccess::readable &&
        schema.locate(sql::history_table) == control::TableAccess::readable;
    const auto* control_sql = reads_finished_jobs ? &schema.statements() : nullptr;
    for (const auto& probe : exam.queries().id_probes(t, sequence, control_sql))
        exam.run(
            probe.problem.check, [&] { exam.add(probe); }, grant);
}

} // namespace rowq::detail::admin
