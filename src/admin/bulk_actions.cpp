#include "admin/bulk_actions.hpp"

#include "preflight/topology.hpp"
#include "query/failure_record.hpp"
#include "sql/failure_columns.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace rowq::detail::admin {

BulkActions::BulkActions(const Source& source, const JobFilter& filter, const BulkOptions& options)
    : source_(source),
      options_(options),
      tables_(source.open()),
      filter_{.state = filter.state},
      inputs_{.now = tables_.target().now} {
    if (options.limit && *options.limit < 0)
        throw tables_.invalid("the limit must not be negative");
    // An unset variable in a script must not select nearly every job.
    if (!filter.state && filter.ids.empty() &&
        (filter.error == "" || filter.queue == "" || filter.search == ""))
        throw tables_.invalid("an empty error, queue or search needs a state or ids as well");
    if (auto checked = tables_.checked(filter)) {
        filter_ = std::move(*checked);
        ids_ = std::exchange(filter_.ids, {});
    }
}

std::int64_t BulkActions::retry_now() {
    require_state("retried (a redrive revives dead ones)", {JobState::delayed});
    filter_.state = JobState::delayed;
    if (!tables_.target().table.has(Role::retry_after))
        throw tables_.invalid("the table has no retry_after column, so no job is ever delayed");
    return run([&](const sql::JobView& view) { return sql::retry_statements(view, filter_); });
}

std::int64_t BulkActions::cancel() {
    require_state("cancelled in bulk", {JobState::due, JobState::delayed});
    const Target& target = tables_.target();
    const auto failure = query::failure_record(
        target.table, sql::failure_limits(target.table_sql()),
        {.time = target.now, .message = cancelled_message});
    inputs_.failure = failure.get();
    return run([&](const sql::JobView& view) { return sql::cancel_statements(view, filter_); });
}

std::int64_t BulkActions::remove() {
    if (filter_.state == JobState::running)
        throw tables_.invalid("running jobs cannot be deleted in bulk: delete them one by one");
    return run([&](const sql::JobView& view) { return sql::delete_statements(view, filter_); });
}

std::int64_t BulkActions::redrive(const std::optional<std::string>& to) try {
    require_state("redriven", {JobState::dead});
    filter_.state = JobState::dead;
    require_dead_jobs();
    const sql::JobView& home = tables_.views().front();
    if (to && !home.t.has(Role::queue))
        throw tables_.invalid("the table has no queue column: name no destination queue");
    if (to && (to->empty() || *to == home.dead_letter_queue))
        throw tables_.invalid("the destination must be a queue other than the dead-letter queue");
    if (to) {
        const auto problem = preflight::problem_with_destination(
            tables_.target().database, home.t, home.dead_letter_queue, *to);
        if (!problem.empty())
            throw tables_.invalid(fmt::format(
                "\"{}\" cannot be the destination, because {}: name another queue", *to, problem));
    }
    if (!to && !home.dead_letter_queue.empty() && !home.t.has(Role::errors))
        throw tables_.invalid(
            "the table has no errors column that records where a dead letter came from: "
            "name the destination queue");
    inputs_.destination = to.value_or("");
    const sql::RedriveRules rules{
        .skips_cancelled = !filter_.error && ids_ && ids_->empty(),
        .has_destination = to.has_value()};
    return run([&](const sql::JobView& view) {
        return sql::redrive_statements(view, filter_, home.t, rules);
    });
} catch (const Error& error) {
    if (error.cause() != ErrorCause::duplicate) throw;
    const Target& target = tables_.target();
    const auto text = fmt::format(
        "a job in {} has the same unique key as an existing row: change or delete one",
        target.options.dead_letter.empty() ? target.table.name() : target.options.dead_letter);
    throw Error(error.code(), text, error.details()).at(target.table.name(), "");
}

std::int64_t BulkActions::purge(std::chrono::milliseconds age) {
    require_state("purged", {JobState::done, JobState::dead});
    const JobState state = filter_.state.value_or(JobState::done);
    filter_.state = state;
    const Target& target = tables_.target();
    if (state == JobState::dead)
        require_dead_jobs();
    else if (!target.table.keeps_done_jobs())
        throw tables_.invalid(
            "no processed_at or status is declared, and without one finished jobs are deleted at "
            "once; if the column exists, declare it");
    if (age.count() < 0) throw tables_.invalid("the age must not be negative");
    std::optional<Timestamp> ended_by;
    if (age.count() > 0) {
        if (!sql::records_end_time(tables_.views().back(), state))
            throw tables_.invalid(fmt::format(
                "no column tells a job's age; declare {}, locked_at or created_at, "
                "or pass an age of 0 to delete all {} jobs",
                state == JobState::dead ? "failed_at" : "processed_at", rowq::to_string(state)));
        const auto since_1970 =
            std::chrono::floor<std::chrono::milliseconds>(target.now.time_since_epoch());
        ended_by = target.now - std::min(age, since_1970);
    }
    return run(
        [&](const sql::JobView& view) { return sql::delete_statements(view, filter_, ended_by); });
}

void BulkActions::require_state(
    std::string_view action, std::initializer_list<JobState> states) const {
    if (!filter_.state || std::ranges::count(states, *filter_.state) > 0) return;
    std::vector<std::string> names;
    for (const JobState state : states) names.emplace_back(rowq::to_string(state));
    throw tables_.invalid(
        fmt::format("only {} jobs can be {}", sql::joined(names, " or "), action));
}

void BulkActions::require_dead_jobs() const {
    if (!tables_.target().table.has_dead_state() && !tables_.views().back().has_dead_letters())
        throw tables_.invalid(
            "the table has no failed_at column or dead status: name its dead-letter queue or table");
}

std::int64_t BulkActions::run(BulkChange::Statements statements) try {
    if (!ids_) return 0;
    return BulkChange(source_, tables_, options_, std::move(statements), inputs_)
        .run(*ids_, filter_);
} catch (const Error& error) {
    throw error.at(tables_.target().table.name(), "");
}

} // namespace rowq::detail::admin
