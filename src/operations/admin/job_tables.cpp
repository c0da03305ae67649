#include "operations/admin/job_tables.hpp"

#include "core/foundation/base/value_conversions.hpp"
#include "core/storage/query/bind.hpp"
#include "operations/admin/error_groups.hpp"
#include "operations/admin/pauses.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <set>

namespace rowq::detail::admin {

const Pause* LiveState::pause_of(std::string_view queue) const noexcept {
    return longest_pause(pauses, queue);
}

std::vector<WorkerProblem> LiveState::problems_of(const JobInfo& job) const {
    std::vector<WorkerProblem> found;
    if (job.state == JobState::done) return found;
    const auto add = [&](const WorkerProblem& problem) {
        if (std::ranges::count(found, problem.code, &WorkerProblem::code) == 0)
            found.push_back(problem);
    };
    for (const auto& worker : workers) {
        bool would_claim = false;
        for (const auto& subscription : worker.subscriptions) {
            if (!is_queued(job.state) || !subscription.serves(job.queue)) continue;
            would_claim = true;
            if (!subscription.error.empty())
                add({"claims_failing", subscription.error, job.queue, {}, worker.name});
        }
        for (const auto& problem : worker.problems) {
            const bool in_queue = problem.queue.value_or(job.queue) == job.queue;
            if (problem.job ? problem.job == job.id : would_claim && in_queue) add(problem);
        }
    }
    return found;
}

LiveState read_live_state(const Target& target) try {
    control::SharedState shared(
        target.database, target.table.name(), target.database.lock_limits(default_lock_timeout));
    if (shared.locate() != control::TableAccess::readable) return {};
    auto directives = shared.directives();
    LiveState live{true, shared.workers(), std::move(directives.pauses), {}, {}};
    for (auto& pause : pauses_of_key(shared, "")) live.pauses.push_back(std::move(pause));
    for (const auto& request : directives.requests) {
        if (auto id = canonical_id(target, request.job))
            live.cancel_requests.push_back(std::move(*id));
    }
    for (const auto& worker : live.workers) {
        for (const auto& subscription : worker.subscriptions) {
            for (const auto& job : subscription.running) live.running[job.id] = {job, worker.name};
        }
    }
    return live;
} catch (const Error& error) {
    if (control::is_unavailable(error)) return {};
    throw;
}

control::SharedState require_shared_state(
    db::Database& database, const TableSpec& table, std::string_view feature) {
    control::SharedState shared(database, table.name(), database.lock_limits(default_lock_timeout));
    shared.require(feature);
    return shared;
}

JobTables::JobTables(Target target)
    : target_(std::move(target)), live_(read_live_state(target_)), view_{target_.table_sql()} {
    for (const auto& [id, running] : live_.running) {
        // Other processes write the heartbeats, and an id of the wrong type would fail the query.
        if (auto canonical = canonical_id(target_, id))
            view_.running.push_back({std::move(*canonical), running.job.queue});
    }
}

std::optional<JobFilter> JobTables::checked(JobFilter filter) const {
    for (const auto* text :
         {&filter.queue, &filter.error, &filter.search, &filter.kind, &filter.partition_key}) {
        if (*text && (!is_utf8(**text) || (*text)->find('\0') != std::string::npos))
            throw invalid(
                "a filter's queue, kind, key, error and search must be UTF-8 without zero bytes");
    }
    if (filter.queue && !target_.table.has(Role::queue)) {
        if (!filter.queue->empty()) throw invalid("the table has no queue column: name no queue");
        filter.queue.reset();
    }
    if (filter.kind && !target_.table.has(Role::kind))
        throw invalid("the table has no kind column: name no kind");
    if (filter.partition_key && !target_.table.keyed())
        throw invalid("the table has no partition key: name none");
    if (filter.fingerprint && !is_list_of_fingerprints(*filter.fingerprint))
        throw invalid(
            "a fingerprint has 16 hexadecimal digits, and a variant's 8 more: copy it from an error group");
    if (filter.search == "") filter.search.reset();
    if (filter.ids.is_any()) return filter;
    std::set<Id> ids;
    for (const auto& id : filter.ids.list()) {
        if (auto canonical = canonical_id(target_, id)) ids.insert(std::move(*canonical));
    }
    if (ids.empty()) return std::nullopt;
    filter.ids = std::vector(ids.begin(), ids.end());
    return filter;
}

db::Result JobTables::read(const sql::Statement& statement) const {
    return std::move(read_all({&statement, 1}).front());
}

db::Results JobTables::read_all(std::span<const sql::Statement> statements) const try {
    if (statements.empty()) return {};
    const query::Inputs inputs{.now = target_.now};
    std::vector<db::Call> calls;
    for (const auto& statement : statements) calls.push_back(query::bind(statement, inputs));
    return read_unless_locked(target_.database, calls);
} catch (const Error& error) {
    throw error.at(target_.table.name(), "");
}

Error JobTables::invalid(std::string_view text) const {
    return Error(ErrorCode::invalid_config, text).at(target_.table.name(), "");
}

// Current heartbeats show that workers do write, as they do on the primary of this standby.
std::string read_only_reason(const JobTables& tables) {
    const auto& dialect = tables.target().dialect;
    if (!std::ranges::all_of(tables.live().workers, &WorkerInfo::unresponsive)) return "";
    if (const auto select = dialect.read_only(); select && tables.read(*select).rows() > 0)
        return "this connection's database is read-only";
    const auto select = dialect.read_only_user();
    const auto users = select ? tables.read(*select) : db::Result();
    if (users.rows() == 0) return "";
    return fmt::format(
        "the database is read-only for user {}, as whom rowq is connected",
        as_text(users.at(0, 0)).value_or(""));
}

std::string own_row_security(const Target& target) {
    const auto select = target.dialect.row_security(target.table);
    if (!select) return "";
    const auto found = read_unless_locked(target.database, std::array{query::bind(*select, {})});
    return found.front().rows() == 0 ? "" : as_text(found.front().at(0, 0)).value_or("");
}

TableInfo table_info(const JobTables& tables) {
    const Target& target = tables.target();
    const TableSpec& table = target.table;
    const auto version = target.database.server().version;
    const auto strategy = table.strategy();
    const auto reuse = sql::select_if_ids_are_reused(target.dialect, table, target.catalog);
    return {
        .table = table.name(),
        .database = target.database.name(),
        .server = fmt::format(
            "{} {}", target.dialect.name(),
            version.substr(0, version.find_first_not_of("0123456789."))),
        .claim = strategy,
        .now = target.now,
        .has_queues = table.has(Role::queue),
        .has_due_times = table.has(Role::due_at),
        .has_dead_state = table.has_dead_state(),
        .keeps_done_jobs = table.keeps_done_jobs(),
        .records_errors = table.records_failures(),
        .has_control_tables = tables.live().available,
        .has_kinds = table.has(Role::kind),
        .has_unique_keys = table.has(Role::unique_key),
        .read_only_reason = read_only_reason(tables),
        .reuses_ids =
            !reuse.empty() && query::fetch(target.database, sql::Statement(reuse), {}).rows() > 0,
        .has_partition_keys = table.keyed()};
}

bool is_wait_mark_value(const TableSpec& table, const Value& due_at) {
    return lifecycle::is_wait_mark(table.time(Role::due_at).decode(due_at));
}

std::optional<JobState> read_job_state(const Value& value) {
    const auto number = as_integer(value);
    return number ? std::optional(static_cast<JobState>(*number)) : std::nullopt;
}

} // namespace rowq::detail::admin
