#include "core/storage/sql/states/job_view.hpp"

#include "core/model/lifecycle/failed_step.hpp"
#include "core/storage/sql/claims/predicates.hpp"
#include "core/storage/sql/schema/column_types.hpp"
#include "core/storage/sql/states/unique_slots.hpp"

#include <algorithm>

namespace rowq::detail::sql {

namespace {

// "(a OR b)". Leaves out empty conditions.
Sql either_of(const Sql& first, const Sql& second) {
    if (first.empty() || second.empty()) return first + second;
    return "(" + first + " OR " + second + ")";
}

Sql row_is(const JobView& view, RowState state) {
    const Sql condition = in_state(view.t, state);
    return condition.empty() ? "true" : condition;
}

Sql not_true(const Sql& condition) {
    return condition.empty() ? condition : "(" + condition + ") IS NOT TRUE";
}

// Empty if no heartbeat reports a job.
Sql is_reported_running(const JobView& view) {
    if (view.running.empty()) return {};
    std::vector<Id> ids;
    for (const auto& job : view.running) ids.push_back(job.id);
    return id_among(view.t, ids);
}

std::string state_number(JobState state) { return std::to_string(static_cast<int>(state)); }

Sql error_prefix(const TableSql& t, const Sql& error) {
    return t.dialect.exact_text("SUBSTR(" + error + ", 1, 2000)");
}

Sql whole_last_error(const TableSql& t) {
    Sql sources;
    if (t.has(Role::last_error)) sources << t.as_text(t.column(Role::last_error)) << ", ";
    if (t.has(Role::errors))
        sources << t.dialect.last_failure(t.column(Role::errors), "message") << ", ";
    return sources.empty() ? "''" : "COALESCE(" + sources + "'')";
}

bool has_binary_payload(const TableSql& t) {
    const auto* column = t.find(Role::payload);
    const std::string type = column != nullptr ? column->type : "";
    return type == "bytea" || type.ends_with("blob") || type.find("binary") != std::string::npos;
}

Sql payload_mentions(const TableSql& t, std::string_view text) {
    return t.dialect.mentions(payload_as_string(t), has_binary_payload(t), text);
}

Sql mentions_text(const TableSql& t, std::string_view text) {
    Sql in_error = t.dialect.mentions(whole_last_error(t), false, text);
    if (!t.has(Role::payload)) return in_error;
    return "(" + payload_mentions(t, text) + " OR " + in_error + ")";
}

// Tells the jobs in a substate from the others in its base state.
Sql substate_test(const TableSql& t, JobState substate) {
    if (substate == JobState::deferred) return t.column(Role::unique_slot) + " > 0";
    if (base_state(substate) == JobState::dead)
        return has_last_error(t, lifecycle::reserved_error(lifecycle::state_of(substate)));
    if (!t.has(Role::attempt)) return not_true(has_last_error(t, ""));
    if (!t.table.records_failures()) return t.attempt_number() + " > 1";
    const auto prefix = lifecycle::failed_step_prefix;
    const Sql start =
        "SUBSTR(" + whole_last_error(t) + ", 1, " + std::to_string(prefix.size()) + ")";
    return "(" + t.attempt_number() + " > 1 OR " + t.dialect.exact_text(start) + " = " +
           t.dialect.exact_text(literal(prefix)) + ")";
}

} // namespace

std::vector<JobState> substates_of(const JobView& view, JobState base) {
    const TableSpec& table = view.t.table;
    if (base == JobState::due && table.has(Role::unique_slot)) return {JobState::deferred};
    if (base == JobState::scheduled && (table.has(Role::attempt) || table.records_failures()))
        return {JobState::retrying};
    if (base == JobState::dead && table.records_failures() && !view.all_failed_as_dead)
        return {JobState::cancelled, JobState::expired};
    return {};
}

bool can_wait(const TableSql& t) {
    const auto* column = t.find(Role::due_at);
    return column != nullptr &&
           t.dialect.can_store(*column, t.table.time(Role::due_at), lifecycle::last_wait_mark);
}

Sql due_time_value(const TableSql& t, Timestamp time) {
    return Sql::value(t.table.time(Role::due_at).encode(time));
}

Sql has_wait_mark(const TableSql& t) {
    if (!can_wait(t)) return "false";
    return "(" + t.column(Role::due_at) + " BETWEEN " + due_time_value(t, lifecycle::waiting_time) +
           " AND " + due_time_value(t, lifecycle::last_wait_mark) + ")";
}

bool records_state(const TableSpec& table, RowState state) {
    if (state == RowState::done) return table.keeps_done_jobs();
    if (state == RowState::dead) return table.has_dead_state();
    if (state == RowState::running)
        return table.has(Role::locked_until) || table.has(Status::running);
    return state == RowState::due || table.has(Role::due_at);
}

Sql in_state(const TableSql& t, RowState state) {
    if (!records_state(t.table, state)) return "false";
    const auto is = [&](Role role, const Sql& test) {
        return t.has(role) ? t.column(role) + test : Sql();
    };
    const auto unset = [&](Role role) { return is(role, " IS NULL"); };
    const auto past = [&](Role role) { return is(role, " <= " + t.time(role, Parameter::now)); };
    const auto future = [&](Role role) { return is(role, " > " + t.time(role, Parameter::now)); };
    const Sql pending = t.status_is(Status::pending), running = t.status_is(Status::running);
    const Sql open = conjunction({either_of(pending, running), unset(Role::processed_at)});
    const Sql alive = conjunction({open, unset(Role::failed_at)});

    if (state == RowState::done)
        return t.has(Role::status) ? t.status_is(Status::done)
                                   : is(Role::processed_at, " IS NOT NULL");
    if (state == RowState::dead) {
        const Sql failed = is(Role::failed_at, " IS NOT NULL");
        return either_of(
            t.status_is(Status::dead), failed.empty() ? failed : conjunction({open, failed}));
    }
    // If a row has a lease, the lease tells whether it is running. Otherwise its status does.
    const auto unleased = [&](const Sql& status) {
        return conjunction({status, unset(Role::locked_until)});
    };
    if (state == RowState::running)
        return conjunction(
            {alive,
             either_of(future(Role::locked_until), running.empty() ? running : unleased(running))});
    return conjunction(
        {alive, either_of(unleased(pending), past(Role::locked_until)),
         state == RowState::delayed ? future(Role::due_at)
                                    : either_of(unset(Role::due_at), past(Role::due_at))});
}

Sql has_job_state(const JobView& view, JobState state) {
    const JobState base = base_state(state);
    std::vector conditions{has_base_state(view, base)};
    for (const JobState substate : substates_of(view, base)) {
        const Sql test = substate_test(view.t, substate);
        // IS TRUE keeps planners from choosing an index by the test.
        if (substate == state) return conjunction({conditions.front(), "(" + test + ") IS TRUE"});
        conditions.push_back(not_true(test));
    }
    return state == base ? conjunction(conditions) : "false";
}

// An event that is allowed in a base state is also allowed in its substates, unless it is a claim.
Sql allows_event(const JobView& view, lifecycle::Event event) {
    std::vector<Sql> states;
    for (const JobState state : lifecycle::unclaimed_states_for(event)) {
        if (state == base_state(state)) states.push_back(has_base_state(view, state));
    }
    return "(" + separated(states, " OR ") + ")";
}

Sql may_have_marker(const TableSql& t) {
    if (t.find(Role::headers) == nullptr) return "false";
    return t.as_text(t.column(Role::headers)) + " LIKE '%" +
           std::string(lifecycle::Marker::header) + "%'";
}

Sql marked_headers(const TableSql& t) {
    if (t.find(Role::headers) == nullptr) return "NULL";
    return "CASE WHEN " + may_have_marker(t) + " THEN " + t.as_text(t.column(Role::headers)) +
           " END";
}

namespace {

Sql may_have_marker_field(const TableSql& t, std::string_view field) {
    if (t.find(Role::headers) == nullptr) return "false";
    return t.as_text(t.column(Role::headers)) + " LIKE '%" +
           std::string(lifecycle::Marker::header) + "%\"" + std::string(field) + "\"%'";
}

} // namespace

Sql may_keep_result(const TableSql& t) {
    return may_have_marker_field(t, lifecycle::Marker::keep_result_field);
}

Sql may_have_parents(const TableSql& t) {
    return may_have_marker_field(t, lifecycle::Marker::parents_field);
}

// A ClientSession may key rows by column name, so each expression has its own.
Sql select_stored_jobs(const JobView& view, bool with_any_headers) {
    const TableSql& t = view.t;
    const Sql headers = with_any_headers && t.find(Role::headers) != nullptr
                            ? Sql(t.as_text(t.column(Role::headers)))
                            : marked_headers(t);
    const Sql due_at = t.has(Role::due_at) ? t.column(Role::due_at) : "NULL";
    const Sql created_at =
        t.has(Role::created_at) ? t.dialect.stable_text(t.column(Role::created_at)) : "''";
    const Sql key = orders_by_key(t.table.ordering()) && t.table.keyed()
                        ? t.dialect.stable_text(t.column(Role::partition_key))
                        : "''";
    const Sql columns = separated(
        {t.id, job_state(view) + " AS rowq_state", queue_of_job(t) + " AS rowq_queue",
         due_at + " AS rowq_due_at", created_at + " AS rowq_created_at",
         last_error_of_job(t) + " AS rowq_error", key + " AS rowq_key",
         headers + " AS rowq_headers",
         (t.has(Role::kind) ? kind_of_job(t) : "''") + " AS rowq_kind",
         key_of_job(t) + " AS rowq_partition_key"},
        ", ");
    return "SELECT " + columns + " FROM " + t.name;
}

Statement select_listed_jobs(const JobView& view, std::span<const Id> ids) {
    return view.t.statement(select_stored_jobs(view) + where({id_among(view.t, ids)}));
}

// IS TRUE keeps this a lookup by id.
Statement select_marked_jobs(const JobView& view, std::span<const Id> ids) {
    const TableSql& t = view.t;
    return t.statement(
        select_stored_jobs(view) +
        where({id_among(t, ids), either_of(may_have_marker(t), has_wait_mark(t)) + " IS TRUE"}));
}

Sql has_base_state(const JobView& view, JobState base) {
    const Sql reported = is_reported_running(view);
    const auto is = [&](RowState row) { return row_is(view, row); };
    switch (base) {
    case JobState::due: return conjunction({is(RowState::due), not_true(reported)});
    case JobState::scheduled:
        return conjunction({is(RowState::delayed), not_true(has_wait_mark(view.t))});
    case JobState::waiting: return conjunction({is(RowState::delayed), has_wait_mark(view.t)});
    case JobState::running:
        if (reported.empty()) return is(RowState::running);
        return "(" + is(RowState::running) + " OR " + is(RowState::due) + " AND " + reported + ")";
    case JobState::done: return is(RowState::done);
    case JobState::dead:
        if (!view.is_redrive_source) return is(RowState::dead);
        return "(" + is(RowState::dead) + " OR " + is(RowState::delayed) + " OR " +
               conjunction({is(RowState::due), not_true(reported)}) + ")";
    default: break;
    }
    return job_state(view) + " = " + state_number(JobState::other);
}

Sql job_state(const JobView& view) {
    const auto unless = [](const Sql& condition, JobState state, const Sql& otherwise) {
        if (condition.empty()) return otherwise;
        return "CASE WHEN " + condition + " THEN " + state_number(state) + " ELSE " + otherwise +
               " END";
    };
    const auto refined = [&](JobState base) -> Sql {
        Sql state = state_number(base);
        for (const JobState substate : substates_of(view, base))
            state = unless(substate_test(view.t, substate), substate, state);
        return state;
    };
    const auto queued = [&](const Sql& state) -> Sql {
        return view.is_redrive_source ? refined(JobState::dead) : state;
    };
    Sql cases = "CASE";
    const auto add = [&](RowState row, const Sql& result) {
        if (records_state(view.t.table, row))
            cases << " WHEN " << row_is(view, row) << " THEN " << result;
    };
    add(RowState::due,
        unless(is_reported_running(view), JobState::running, queued(refined(JobState::due))));
    add(RowState::delayed,
        queued(unless(has_wait_mark(view.t), JobState::waiting, refined(JobState::scheduled))));
    add(RowState::running, state_number(JobState::running));
    add(RowState::done, state_number(JobState::done));
    add(RowState::dead, refined(JobState::dead));
    return cases + " ELSE " + state_number(JobState::other) + " END";
}

Sql matches_filter(const JobView& view, const JobFilter& filter) {
    const TableSql& t = view.t;
    std::vector<Sql> conditions{passes_filter(t)};
    if (!filter.ids.is_any()) conditions.push_back(id_among(t, filter.ids.list()));
    if (filter.queue) conditions.push_back(queue_of_job(t) + " = " + Sql::value(*filter.queue));
    if (filter.state) conditions.push_back(has_job_state(view, *filter.state));
    if (filter.fingerprint && !filter.state)
        conditions.push_back(either_of(
            has_job_state(view, JobState::dead), has_job_state(view, JobState::retrying)));
    if (filter.kind)
        conditions.push_back(
            t.dialect.exact_text(kind_of_job(t)) + " = " +
            t.dialect.exact_text(Sql::value(*filter.kind)));
    if (filter.partition_key)
        conditions.push_back(
            t.dialect.exact_text(key_of_job(t)) + " = " +
            t.dialect.exact_text(Sql::value(*filter.partition_key)));
    if (filter.error) conditions.push_back(has_last_error(t, *filter.error));
    if (filter.search) conditions.push_back(mentions_text(t, *filter.search));
    return conjunction(conditions);
}

Sql matches_erasure(const TableSql& t, const EraseQuery& query) {
    if (query.search) return payload_mentions(t, *query.search);
    if (!query.key) return id_among(t, query.ids.list());
    const auto is_key = [&](Role role) {
        if (!t.has(role)) return Sql();
        return t.dialect.exact_text(t.as_text(t.column(role))) + " = " +
               t.dialect.exact_text(Sql::value(*query.key));
    };
    return either_of(is_key(Role::partition_key), is_key(Role::unique_key));
}

Sql id_among(const TableSql& t, std::span<const Id> ids) {
    if (ids.empty()) return "false";
    const Sql list = Sql::value(t.dialect.list_of(ids));
    if (t.table.has_binary_ids()) {
        const auto [before, after] = t.dialect.binary_uuid_syntax().from_list;
        return Sql(t.id + " IN (") + before + list + after + ")";
    }
    const auto* column = t.find(Role::id);
    const auto [before, after] =
        t.dialect.list_elements(column != nullptr ? column->type : "bigint");
    return t.id + " IN (" + before + list + after + ")";
}

Sql last_error_of_job(const TableSql& t) {
    return t.dialect.exact_text("SUBSTR(" + whole_last_error(t) + ", 1, 16000)");
}

Sql has_failed(const TableSql& t) {
    Sql listed, last;
    if (t.has(Role::errors))
        listed << t.dialect.last_failure(t.column(Role::errors), "message") << " IS NOT NULL";
    if (t.has(Role::last_error)) last << t.as_text(t.column(Role::last_error)) << " <> ''";
    return either_of(listed, last);
}

Sql has_last_error(const TableSql& t, std::string_view error) {
    return error_prefix(t, whole_last_error(t)) + " = " +
           error_prefix(t, Sql::value(std::string(error)));
}

Sql payload_as_string(const TableSql& t) {
    const std::string payload = t.column(Role::payload);
    const auto* column = t.find(Role::payload);
    if (has_binary_payload(t)) return payload;
    const bool text = column != nullptr && is_text(*column);
    // A cast of SQLite's blobs to text would end at a zero byte, but exact_text() does not.
    if (text || t.dialect.capabilities().dynamic_types) return t.dialect.exact_text(payload);
    return t.dialect.exact_text(t.as_text(payload));
}

std::string kind_of_job(const TableSql& t) {
    return "COALESCE(" + t.as_text(t.column(Role::kind)) + ", '')";
}

Statement select_keys_of_jobs(const TableSql& t, std::span<const Id> ids) {
    return t.statement(
        "SELECT DISTINCT " + t.dialect.exact_text(key_of_job(t)) + " FROM " + t.name +
        where({id_among(t, ids)}));
}

std::string key_of_job(const TableSql& t) {
    return t.table.keyed() ? t.as_text(t.column(Role::partition_key)) : "NULL";
}

std::string queue_of_job(const TableSql& t) {
    return t.has(Role::queue) ? t.queue_name(t.table.column(Role::queue)) : "''";
}

bool shares_lock_keys(const TableSpec& table) {
    return !table.lock_key().empty() && std::ranges::none_of(table.lock_key(), [&](auto& part) {
        return part.is_column && part.text == table.column(Role::id);
    });
}

// IS TRUE keeps this a lookup by id.
Statement probe_claim(const TableSql& t) {
    std::string value = "NULL";
    if (t.uses(ClaimStrategy::advisory)) value = t.dialect.advisory_key_is_free(t);
    if (value.empty()) value = t.lock_key();
    const Sql due = conjunction(
        {shares_lock_keys(t.table) ? in_state(t, RowState::due) : is_pending(t),
         is_not_deferred(t)});
    return t.statement(
        "SELECT " + value + " FROM " + t.name +
        where({t.equals(Role::id, Parameter::id), due.empty() ? due : "(" + due + ") IS TRUE"}));
}

} // namespace rowq::detail::sql
