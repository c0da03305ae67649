// Lists the checks, and runs each of them so that its failure does not affect the others.
#include "operations/admin/doctor/doctor.hpp"

#include "operations/admin/doctor/examination.hpp"

#include <array>

namespace rowq::detail::admin {

namespace {

struct Check {
    std::string_view name;
    void (*run)(Examination&);
    std::string_view grant = {}; // the fix if the check lacks a privilege
};

constexpr std::string_view as_worker = "run the doctor as the workers' user";

constexpr std::array checks{
    Check{"table_lock", check_table_lock, as_worker},
    Check{"table", check_table, as_worker},
    Check{"history", check_history, as_worker},
    Check{"progress", check_progress, as_worker},
    Check{"privileges", check_access, as_worker},
    Check{"push", check_push, as_worker},
    Check{"ids", check_ids, as_worker},
    Check{"indexes", check_indexes},
    Check{"claim_plan", check_claim_plan, as_worker},
    Check{"locked_rows", check_locked_rows, as_worker},
    Check{"read_only", check_read_only_server},
    Check{"cluster", check_cluster},
    Check{"pooler", check_pooler},
    Check{"tls", check_transport},
    Check{"clock", check_clock},
    Check{"session_timeouts", check_session_timeouts},
    Check{"other_sessions", check_session_visibility},
    Check{"statements", check_statements},
    Check{"wal", check_sqlite_wal},
    Check{"control_tables", check_control_tables},
    Check{"feature_privileges", check_feature_privileges},
    Check{"registration", check_registration},
    Check{"workers", check_workers, as_worker},
    Check{"declarations", check_declarations, as_worker},
    Check{"pauses", check_pauses, as_worker},
    Check{"keys", check_keys, as_worker},
    Check{"limits", check_limits, as_worker},
    Check{"schedules", check_schedules, as_worker},
    Check{"schedules", check_scheduled_jobs, as_worker},
    Check{"waits", check_waits, as_worker},
    Check{"fifo_groups", check_fifo_groups, as_worker}};

Finding unreachable_database(const Error& error) {
    return {
        "unreachable",
        Severity::error,
        "the database cannot be used, so no other check has run",
        {{"error", reason_of(error)}},
        "check the connection URL, the password and that the database is running"};
}

bool connects(Examination& exam) try {
    static_cast<void>(exam.database().server());
    // server() does not connect again after the first time.
    if (const auto clock = exam.described().dialect.server_clock())
        static_cast<void>(exam.read(clock->text()));
    return true;
} catch (const Error& error) {
    if (error.code() == ErrorCode::closed) throw;
    exam.add(unreachable_database(error));
    return false;
}

void run_probes(Examination& exam, const std::vector<sql::Probe>& probes) {
    for (const auto& probe : probes)
        exam.run(
            probe.problem.check, [&] { exam.add(probe); }, probe.grant);
}

void run_setup_checks(Examination& exam) {
    exam.run(sql::problems::public_write_access.check, [&] { check_sqlite_permissions(exam); });
    run_probes(exam, exam.queries().setup_probes(exam.described()));
}

} // namespace

DoctorReport doctor(const Source& source, const DoctorOptions& options) {
    Examination exam(source, options);
    bool connected = false;
    exam.run("connection", [&] { connected = connects(exam); });
    if (!connected) return std::move(exam).finish();
    for (const auto& check : checks)
        exam.run(
            check.name, [&] { check.run(exam); }, check.grant);
    run_setup_checks(exam);
    run_probes(exam, exam.queries().probes(exam.described(), options));
    return std::move(exam).finish();
}

std::vector<Finding> setup_findings(const Source& source) {
    Examination exam(source, {});
    run_setup_checks(exam);
    return std::move(exam).finish().findings;
}

std::vector<StatementPlan> statements(const Source& source) {
    Examination exam(source, {});
    const auto& subscription = exam.subscription();
    const auto queue = exam.largest_queue();
    std::vector<StatementPlan> plans;
    for (const auto& [name, statement] : sql::list_statements(subscription.planned().plan)) {
        plans.push_back({std::string(name), statement->text()});
        try {
            const auto plan = subscription.explain(*statement, queue);
            plans.back().plan = plan ? plan->text : "no plan: the statement is not a query";
        } catch (const Error& error) {
            // The remaining statements would wait for the same lock or outage.
            const bool transient = error.retryable() && error.cause() != ErrorCause::read_only;
            if (transient || error.code() == ErrorCode::closed) throw;
            plans.back().plan = "no plan: " + reason_of(error);
        }
    }
    return plans;
}

} // namespace rowq::detail::admin
