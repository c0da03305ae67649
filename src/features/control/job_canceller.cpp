#include "features/control/job_canceller.hpp"

#include "core/engine/claim/schema_tracker.hpp"
#include "core/engine/transition/claim_guard.hpp"
#include "core/foundation/base/stable_hash.hpp"
#include "core/foundation/base/value_conversions.hpp"
#include "core/storage/db/conflict_retry.hpp"
#include "core/storage/query/bind.hpp"
#include "core/storage/sql/claims/settlement.hpp"

namespace rowq::detail::control {

namespace {

// The result columns of CancelStatements::find and lock.
enum CancelColumn : std::size_t {
    id_column,
    state_column,
    leased_column,
    created_at_column,
    payload_column,
    queue_column
};

// Hashes one column, or returns 0 if it is NULL. The lowest three bits hold the column's number,
// because the process that checks the fingerprint may describe the table differently.
std::int64_t fingerprint_by(const db::Result& row, std::size_t column) {
    const auto text = as_text(row.at(0, column));
    if (!text) return 0;
    return static_cast<std::int64_t>(stable_hash({*text}) >> 4U << 3U | column);
}

bool has_fingerprint(const db::Result& row, std::int64_t fingerprint) {
    const auto column = static_cast<std::size_t>(fingerprint) % 8;
    if (column != created_at_column && column != payload_column) return true;
    const auto own = fingerprint_by(row, column);
    return own == 0 || own == fingerprint;
}

TableSpec without_filter(TableSpec table, const claim::Queue& queue, const sql::Catalog& catalog) {
    if (table.has(Role::payload) && catalog.find(table.column(Role::payload)) == nullptr)
        table.use_custom_fetch();
    table.set_lease(queue.lease);
    table.set_condition("");
    return table;
}

} // namespace

lifecycle::Event event_of(sql::CancelEffect effect) noexcept {
    return effect == sql::CancelEffect::remove ? lifecycle::Event::remove
                                               : lifecycle::Event::cancel;
}

QueueCanceller::QueueCanceller(
    const claim::Queue& queue, const TableSpec& table, sql::CancelEffect effect,
    transition::TransitionEffects effects, std::shared_ptr<claim::RecordWriter> recorder,
    db::RunOptions limits)
    : catalog_(queue.schema->catalog()),
      table_(without_filter(table, queue, catalog_)),
      view_{{queue.dialect, table_, catalog_}},
      canceller_(queue.database, view_, effect, std::move(effects), std::move(recorder), limits) {}

JobCanceller::JobCanceller(
    db::Database& database, const sql::JobView& view, sql::CancelEffect effect,
    transition::TransitionEffects effects, std::shared_ptr<claim::RecordWriter> recorder,
    db::RunOptions limits)
    : database_(database),
      view_(view),
      effect_(effect),
      effects_(std::move(effects)),
      recorder_(std::move(recorder)),
      limits_(limits),
      statements_(sql::cancel_statements(view, effect)) {}

JobCanceller::Attempt JobCanceller::look(
    const Id& id, std::int64_t fingerprint, Timestamp now) const {
    const auto find = query::bind(statements_.find, {.now = now, .id = id});
    return examine(database_.read({&find, 1}, limits_).front(), fingerprint);
}

CancelResult JobCanceller::complete(
    const CancelRequest& request, const SharedState& tables, Timestamp now) const {
    const auto result =
        attempt(request.job, request.fingerprint, now, {tables.request_removal(request.id)}).result;
    if (result == CancelResult::finished || result == CancelResult::not_found)
        tables.remove_request(request.id);
    return result;
}

JobCanceller::Attempt JobCanceller::attempt(
    const Id& id, std::int64_t fingerprint, Timestamp now, const claim::Effects& more) const {
    const auto failure = query::failure_record(
        t_.table, sql::failure_limits(t_), {.time = now, .state = lifecycle::State::cancelled});
    auto job = look(id, fingerprint, now);
    const auto expected = job.result;
    if (expected != CancelResult::cancelled && expected != CancelResult::deleted) return job;

    const query::Inputs inputs{.now = now, .id = id, .failure = failure.get()};
    transition::ClaimGuard guard(database_, t_);
    bool changed = false;
    claim::Records records;
    const auto change = [&](db::Transaction& transaction) {
        const auto locked = query::run_in(transaction)(query::bind(statements_.lock, inputs));
        const bool held =
            locked.rows() == 0 || guard.unclaimed(transaction, {&job.id, 1}, now).empty();
        job.result = held ? CancelResult::requested : examine(locked, job.fingerprint).result;
        if (job.result != expected) return transaction.finish({});
        auto effects = transition::effects_on(
            effects_, transaction, view_, event_of(effect_), {&job.id, 1}, now);
        effects.insert(effects.end(), more.begin(), more.end());
        records = recorder_->records_of(transaction, t_, event_of(effect_), {&job.id, 1}, inputs);
        changed = query::run_in(transaction)(query::bind(statements_.change, inputs)).affected > 0;
        if (!changed) return transaction.finish({});
        return transaction.finish(
            claim::effect_calls(effects), claim::RecordWrites(records).optional());
    };
    db::retry_on_conflict(database_, [&] { return database_.transact(change, limits_); });
    if (job.result == expected && !changed)
        throw Error(
            ErrorCode::database,
            "the database ignored the change to the job; check for a policy, trigger, rule or view")
            .at(t_.table.name(), "", id);
    if (job.result == expected) claim::write_rest_later(records);
    return job;
}

// Returns the result that changing the row would have, or else the reason not to change it.
JobCanceller::Attempt JobCanceller::examine(const db::Result& row, std::int64_t fingerprint) const {
    using Effect = sql::CancelEffect;
    if (row.rows() > 1)
        throw Error(ErrorCode::schema, "several rows have this id: change the right one with SQL")
            .at(t_.table.name(), "");
    if (row.rows() == 0 || !has_fingerprint(row, fingerprint)) return {CancelResult::not_found};
    const auto id = query::decode_id(statements_.find, row.at(0, id_column));
    if (!id) return {CancelResult::not_found};

    const bool deletes = effect_ == Effect::discard || effect_ == Effect::remove;
    Attempt job{deletes ? CancelResult::deleted : CancelResult::cancelled, *id};
    job.queue = as_text(row.at(0, queue_column)).value_or("");
    job.fingerprint = fingerprint_by(row, created_at_column);
    if (job.fingerprint == 0) job.fingerprint = fingerprint_by(row, payload_column);
    const auto state = static_cast<JobState>(as_integer(row.at(0, state_column)).value_or(0));
    if (state == JobState::running && as_bool(row.at(0, leased_column)) == true)
        job.result = CancelResult::requested;
    if (!lifecycle::allows(lifecycle::state_of(state), event_of(effect_)))
        job.result = CancelResult::finished;
    return job;
}

} // namespace rowq::detail::control
