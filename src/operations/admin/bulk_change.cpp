#include "operations/admin/bulk_change.hpp"

#include "core/foundation/base/value_conversions.hpp"
#include "core/storage/db/conflict_retry.hpp"
#include "operations/admin/changed_keys.hpp"
#include "operations/admin/error_groups.hpp"
#include "operations/admin/history.hpp"
#include "operations/admin/scan_walker.hpp"
#include "operations/admin/source.hpp"
#include "operations/admin/workflows.hpp"
#include "operations/sql/explain.hpp"

#include <algorithm>
#include <array>
#include <limits>
#include <set>

namespace rowq::detail::admin {

namespace {

constexpr std::int64_t bulk_indexed_rows = 50'000;
constexpr std::int64_t bulk_ids_per_page = 100'000;
constexpr std::int64_t bulk_rows_per_transaction = 1'000;
constexpr std::chrono::milliseconds bulk_heartbeat_age{500};

} // namespace

BulkChange::BulkChange(
    const Source& source, const JobTables& tables, const BulkOptions& options,
    const JobFilter& filter, lifecycle::Event event, Statements statements, query::Inputs inputs)
    : source_(source),
      tables_(tables),
      database_(tables.target().database),
      options_(options),
      filter_(filter),
      event_(event),
      effects_(transition_effects(tables.target())),
      recorder_(recorder_for(tables.target())),
      statements_(std::move(statements)),
      inputs_(std::move(inputs)),
      live_(tables.live()) {}

std::int64_t BulkChange::run(const sql::JobView& view, const std::vector<Id>& ids) {
    reject_ambiguous(view, ids);
    if (const auto listed = ids.empty() ? find_by_index(view) : ids)
        change_listed(view, in_error_group(view, *listed));
    else
        change_table(view);
    return changed_;
}

// An id names one job, but not every table has a constraint that ensures it.
void BulkChange::reject_ambiguous(const sql::JobView& view, std::span<const Id> ids) const {
    if (ids.empty()) return;
    const auto select = sql::select_due_times(view.t, ids); // `check` may take one call per id
    const auto found = tables_.read(select);
    std::set<std::optional<Id>> distinct;
    for (std::size_t i = 0; i < found.rows(); ++i)
        distinct.insert(query::decode_id(select, found.at(i, 0)));
    if (distinct.size() == found.rows()) return;
    for (const auto& rows : read_matching(transition_in(view), ids)) {
        std::set<Id> seen;
        for (std::size_t i = 0; i < rows.rows(); ++i) {
            const auto id = query::decode_id(select, rows.at(i, 0));
            if (id && !seen.insert(*id).second)
                throw Error(
                    ErrorCode::schema, "several rows have this id: change the right one with SQL")
                    .at(view.t.table.name(), "", id);
        }
    }
}

// Returns the sorted ids of the jobs that meet the filter, if indexes find them quickly. That spares
// an action on a few jobs from reading a large table.
std::optional<std::vector<Id>> BulkChange::find_by_index(const sql::JobView& view) const {
    std::set<Id> ids;
    std::int64_t rows = 0;
    for (const auto& scan : sql::choose_scans(view, filter_.state, filter_.queue)) {
        if (scan.index == nullptr) return std::nullopt;
        ScanWalker walker(
            tables_, view, scan, sql::matches_filter(view, filter_), filter_.state, {});
        while (!walker.finished()) {
            if (rows + walker.rows_read() > bulk_indexed_rows) return std::nullopt;
            for (auto& match : walker.next(bulk_rows_per_transaction)) {
                if (match.id) ids.insert(std::move(*match.id));
            }
        }
        rows += walker.rows_read();
    }
    return std::vector(ids.begin(), ids.end());
}

// Returns all `ids` if the filter has no fingerprint.
std::vector<Id> BulkChange::in_error_group(
    const sql::JobView& view, std::vector<Id> ids, db::Transaction* transaction) const {
    if (!filter_.fingerprint) return ids;
    const auto members =
        ids_with_fingerprint(tables_, view, ids, *filter_.fingerprint, transaction);
    std::erase_if(ids, [&](const Id& id) { return !members.contains(id); });
    return ids;
}

// Reads the table in id order, so a job that is changed and matches again is not met twice.
void BulkChange::change_table(const sql::JobView& view) {
    const auto statements = statements_(view);
    query::Inputs inputs = inputs_;
    query::Position last;
    for (bool more = true; more && remaining() > 0;) {
        // Asks for spare ids, because some rows may turn out to be locked.
        inputs.limit = std::clamp(remaining(), bulk_rows_per_transaction, bulk_ids_per_page);
        const auto& find = inputs.cursor == nullptr ? statements.find : statements.find_after;
        const auto page =
            std::move(read_unless_locked(database_, std::array{query::bind(find, inputs)}).front());
        std::vector<Id> found;
        for (const auto& value : page.values) {
            if (auto id = query::decode_id(find, value)) found.push_back(std::move(*id));
        }
        more = !found.empty() && std::ssize(page.values) == inputs.limit;
        if (more) last.id = found.back();
        found = in_error_group(view, std::move(found));
        if (options_.dry_run) {
            found.resize(
                static_cast<std::size_t>(std::min<std::int64_t>(std::ssize(found), remaining())));
            changed_ += std::ssize(found);
            if (options_.counted) std::ranges::for_each(found, options_.counted);
            if (options_.progress) options_.progress(changed_);
        } else {
            change_listed(view, found);
        }
        inputs.cursor = &last;
    }
}

void BulkChange::change_listed(const sql::JobView& view, std::span<const Id> ids) {
    ChangedKeys keys(
        tables_, event_ == lifecycle::Event::remove || event_ == lifecycle::Event::prune);
    const bool may_free_keys = !options_.dry_run && filter_.state != JobState::done;
    while (!ids.empty() && remaining() > 0) {
        const auto size =
            std::min<std::int64_t>({bulk_rows_per_transaction, std::ssize(ids), remaining()});
        const auto batch = ids.first(static_cast<std::size_t>(size));
        ids = ids.subspan(batch.size());
        if (may_free_keys) keys.note(view.t, batch);
        const auto count = change_batch(view_of_batch(view, batch), batch);
        changed_ += count;
        if (count > 0) keys.announce();
        // Removing a job can make one due too: the next of its FIFO group.
        if (count > 0 && !options_.dry_run) source_.wake();
        if (options_.progress) options_.progress(changed_);
    }
}

// An action may take minutes, so each batch gets recent heartbeats.
sql::JobView BulkChange::view_of_batch(const sql::JobView& view, std::span<const Id> ids) {
    const bool is_source = view.is_redrive_source;
    if (is_source && !view.t.has(Role::queue)) return view; // the heartbeats are of another table
    if (live_.available && live_age_.elapsed() > bulk_heartbeat_age) {
        live_ = read_live_state(tables_.target());
        live_age_ = {};
    }
    sql::JobView current{.t = view.t, .is_redrive_source = is_source};
    for (const auto& id : ids) {
        // A job that has just moved to a dead-letter queue is still reported, with the queue that it left.
        const auto found = live_.running.find(id);
        if (found != live_.running.end() &&
            (!is_source || found->second.job.queue == filter_.queue))
            current.running.push_back(found->second.job);
    }
    return current;
}

// A job may have failed again, for another cause, before its row is locked.
transition::BatchTransition BulkChange::transition_in(const sql::JobView& view) const {
    return {
        database_,
        view,
        event_,
        filter_.state,
        statements_(view),
        effects_,
        inputs_,
        [this, &view](std::vector<Id> locked, db::Transaction& in) {
            if (with_locked_jobs) with_locked_jobs(in);
            return in_error_group(view, std::move(locked), &in);
        },
        recorder_.get()};
}

db::Results BulkChange::read_matching(
    const transition::BatchTransition& transition, std::span<const Id> ids) const {
    return read_unless_locked(
        database_, transition.calls_for(ids, {&transition.statements.check, 1}));
}

std::int64_t BulkChange::change_batch(const sql::JobView& view, std::span<const Id> ids) const {
    const auto transition = transition_in(view);
    if (!options_.dry_run)
        return db::retry_on_conflict(database_, [&] { return transition.apply(ids); });
    std::size_t count = 0;
    for (const auto& result : read_matching(transition, ids)) {
        count += result.rows();
        for (std::size_t i = 0; options_.counted && i < result.rows(); ++i) {
            if (const auto id = query::decode_id(transition.statements.check, result.at(i, 0)))
                options_.counted(*id);
        }
    }
    return static_cast<std::int64_t>(count);
}

std::int64_t BulkChange::remaining() const {
    return options_.limit.value_or(std::numeric_limits<std::int64_t>::max()) - changed_;
}

} // namespace rowq::detail::admin
