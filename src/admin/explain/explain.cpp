#include "admin/explain/explain.hpp"

#include "admin/explain/fetch.hpp"
#include "admin/explain/lock_inspector.hpp"
#include "admin/explain/queue_position.hpp"
#include "admin/explain/reasons.hpp"
#include "admin/job_lookup.hpp"
#include "base/value_conversions.hpp"
#include "query/bind.hpp"
#include "sql/explain.hpp"

#include <algorithm>
#include <utility>

namespace rowq::detail::admin {

namespace {

std::optional<JobInfo> find_job_summary(const JobTables& tables, const Id& id) {
    const auto filter = tables.checked({.ids = {id}});
    if (!filter) return std::nullopt;
    for (const auto& view : tables.views()) {
        auto jobs = read_job_infos(tables, view, *filter, 0);
        if (!jobs.empty()) return std::move(jobs.begin()->second);
    }
    return std::nullopt;
}

// Runs only the checks that matter for the job's state.
class FactGatherer {
public:
    FactGatherer(const Source& source, JobFacts& facts, ExplainNotes& notes)
        : source_(source),
          database_(source.database()),
          facts_(facts),
          notes_(notes),
          locks_(*database_, source.described(), notes) {}

    void gather();

private:
    [[nodiscard]] bool report_unreadable_table();
    void inspect_readable_table();
    void describe_table(const Target& target);
    void read_row(const JobTables& tables);
    void look_for_invalid_id(const Target& target);
    void find_earlier_jobs(const JobTables& tables);

    const Source& source_;
    const std::shared_ptr<db::Database> database_;
    JobFacts& facts_;
    ExplainNotes& notes_;
    LockInspector locks_;
};

void FactGatherer::gather() {
    // This comes first, because even PostgreSQL's catalog functions wait for an exclusive lock.
    if (report_unreadable_table()) return;
    const JobFacts before = facts_;
    try {
        inspect_readable_table();
    } catch (const Error& error) {
        // A migration may have requested its lock in the meantime.
        facts_ = before;
        if (error.cause() != ErrorCause::lock_not_available || !report_unreadable_table()) throw;
    }
}

// Returns false, and reports nothing, if the table can be read.
bool FactGatherer::report_unreadable_table() {
    if (!locks_.readers_are_blocked()) return false;
    facts_.unreadable = true;
    facts_.table_lock = locks_.table_lock_holders();
    notes_.add("Could not read the job, because the table's lock also blocks readers.");
    return true;
}

void FactGatherer::inspect_readable_table() {
    const JobTables tables(source_.open());
    const Target& target = tables.target();
    describe_table(target);
    facts_.live = tables.live();
    if (auto id = canonical_id(target, facts_.id)) {
        facts_.id = std::move(*id);
        read_row(tables);
    }
    if (!facts_.job) return look_for_invalid_id(target);

    const auto state = facts_.job->state;
    if (state == JobState::done || state == JobState::dead) return;
    if (!facts_.live.available)
        notes_.add(
            "Could not check for pauses and workers, because the control tables are missing or "
            "unreadable: run `rowq migrate`, or grant access to them.");
    notes_.attempt("read the job's unique key", [&] {
        facts_.unique_key = find_unique_key(target, facts_.id);
    });
    locks_.inspect_table(facts_);
    if (state == JobState::due) locks_.inspect_job(target, facts_);
    if (facts_.strategy == ClaimStrategy::row_lock &&
        (state == JobState::running || facts_.row_lock))
        locks_.inspect_waiters(target, facts_);
    if (state == JobState::due && facts_.live.available)
        notes_.attempt("check the limits", [&] {
            facts_.limits = reached_limits(
                target.database, target.table, facts_.job.value().queue,
                as_text(facts_.columns.partition_key));
        });
    if ((state == JobState::due || state == JobState::delayed) && !facts_.columns.queue_is_null)
        notes_.attempt("find the jobs ahead", [&] { find_earlier_jobs(tables); });
}

void FactGatherer::describe_table(const Target& target) {
    const auto& table = target.table;
    facts_.strategy = table.strategy();
    facts_.table_filter = table.condition();
    facts_.keeps_done_jobs = table.keeps_done_jobs();
    facts_.key_is_per_job = std::ranges::any_of(table.lock_key(), [&](const KeyPart& part) {
        return part.is_column && part.text == table.column(Role::id);
    });
    facts_.now = target.now;
}

void FactGatherer::read_row(const JobTables& tables) {
    const Target& target = tables.target();
    facts_.job = find_job_summary(tables, facts_.id);
    const auto row = fetch_unless_locked(
        target.database, sql::select_claim_columns(target.table_sql()), {.id = facts_.id});
    if (row.rows() == 0) {
        facts_.in_dead_letter_table = facts_.job && tables.views().back().is_dead_letter_table;
        if (!facts_.in_dead_letter_table) facts_.job.reset(); // it may just have finished
        return;
    }
    const auto& table = target.table;
    facts_.columns = {
        .passes_filter = as_integer(row.at(0, 0)) == 1,
        .queue_is_null = table.has(Role::queue) && std::holds_alternative<Null>(row.at(0, 1)),
        .status = table.has(Role::status) ? as_text(row.at(0, 2)).value_or("NULL") : "",
        .leased_until = table.time(Role::locked_until).decode(row.at(0, 3)),
        .lock_key = as_text(row.at(0, 4)),
        .partition_key = row.at(0, 5)};
}

void FactGatherer::look_for_invalid_id(const Target& target) {
    const auto statement = sql::select_mistyped_id(target.table_sql());
    if (!statement) return;
    const auto row =
        fetch_unless_locked(target.database, *statement, {.lock = rowq::to_string(facts_.id)});
    facts_.has_invalid_id = row.rows() > 0 && !query::decode_id(*statement, row.at(0, 0));
}

void FactGatherer::find_earlier_jobs(const JobTables& tables) {
    const QueuePosition position(tables.target(), facts_);
    const bool due = facts_.job.value().state == JobState::due;
    // In relaxed order, a delayed job has no place in line yet.
    if (!due && position.order() == FifoOrder::relaxed) return;
    const auto peers = position.running_peers();
    facts_.running_with_lock_key = peers.with_lock_key;
    facts_.running_with_partition_key = peers.with_partition_key;
    if (!position.can_scan())
        return notes_.add(
            "Could not find the jobs ahead, because the table is large and has no claim index: run "
            "`rowq doctor`.");
    const auto scan = position.scan();
    facts_.ahead = scan.ahead;
    facts_.keys_take_turns = position.within_key();
    for (const auto& id : scan.heads) {
        auto head = find_job_summary(tables, id);
        if (!head || head->state == JobState::done) continue;
        facts_.fifo_head = FifoHead{std::move(*head), position.group(), position.order()};
        return;
    }
}

} // namespace

Explanation explain(const Source& source, const Id& id) {
    JobFacts facts{
        .id = id, .table = source.described().name(), .dead_letter = source.options().dead_letter};
    ExplainNotes notes;
    try {
        FactGatherer(source, facts, notes).gather();
    } catch (const Error& error) {
        throw error.at(facts.table, "");
    }
    auto reasons = decide_reasons(facts);
    return {std::move(facts.job), std::move(reasons), notes.take()};
}

} // namespace rowq::detail::admin
