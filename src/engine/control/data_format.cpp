#include "engine/control/data_format.hpp"

#include "engine/control/shared_state.hpp"

#include <rowq/text.hpp>

#include <fmt/format.h>

namespace rowq::detail::control {

namespace {

std::vector<WorkerInfo> visible_workers(db::Database& database, const std::string& job_table) try {
    SharedState state(database, job_table, database.lock_limits(sync_interval));
    if (state.locate() != TableAccess::readable) return {};
    return state.workers();
} catch (const Error& error) {
    if (!is_unavailable(error) && error.cause() != ErrorCause::lock_not_available) throw;
    return {};
}

// Otherwise the worker would run plain jobs, while all waiting jobs stall.
void require_wakeups(db::Database& database, const std::string& job_table) {
    Schema schema(database, job_table);
    const auto access = schema.locate(sql::wakeups_table);
    if (access == TableAccess::readable || schema.locate(sql::waits_table) != TableAccess::readable)
        return;
    schema.require(
        access, "a worker", "give this user the same rights on rowq_wakeups as on rowq_waits");
}

} // namespace

void shut_out_old_versions(Schema& schema) {
    if (schema.read(schema.statements().select_unmarked_tables()).rows() == 0) return;
    for (const auto& statement : schema.statements().mark_all_tables()) schema.write(statement);
}

void require_same_format(db::Database& database, const std::string& job_table) {
    require_wakeups(database, job_table);
    for (const auto& worker : visible_workers(database, job_table)) {
        if (!worker.error.empty() || worker.data_format == data_format) continue;
        throw Error(
            ErrorCode::invalid_config,
            fmt::format(
                "worker {} runs rowq {}, whose data format is {}, so the two versions cannot share the "
                "table: stop all workers of that version first; one that was killed counts for another 15 s",
                printable(worker.name), printable(worker.version),
                worker.data_format < data_format ? "older" : "newer"))
            .at(job_table, "");
    }
}

} // namespace rowq::detail::control
