#include "features/unique/key_upkeep.hpp"

#include "core/engine/claim/schema_tracker.hpp"
#include "core/engine/transition/claim_guard.hpp"
#include "core/foundation/base/value_conversions.hpp"
#include "core/storage/query/server_clock.hpp"
#include "core/storage/sql/states/job_view.hpp"
#include "features/control/shared_state.hpp"
#include "features/unique/sql/unique_keys.hpp"

#include <rowq/broker.hpp>

#include <algorithm>
#include <array>
#include <set>

namespace rowq::detail::unique {

using namespace std::chrono_literals;

namespace {

constexpr std::int64_t upkeep_page = 500;
constexpr auto window_pruning_interval = 10s;

bool is_contention(const Error& error) {
    return error.cause() == ErrorCause::duplicate || error.cause() == ErrorCause::conflict ||
           error.cause() == ErrorCause::lock_not_available;
}

// Claims report outages and table locks.
void report_upkeep_error(const consume::Consumer& consumer, const Error& error) {
    if (!error.retryable() && !is_contention(error) && error.code() != ErrorCode::closed &&
        error.code() != ErrorCode::connect)
        consumer.reporter().report_error(error);
}

} // namespace

// The deferred jobs of one subscription.
class KeyUpkeep::DeferredJobs {
public:
    DeferredJobs(const consume::Consumer& consumer, db::RunOptions limits)
        : consumer_(consumer), limits_(limits) {}

    [[nodiscard]] db::Call select_any_in_table() const {
        return query::bind(sql_.any_deferred_in_table, {});
    }
    [[nodiscard]] db::Call select_any() const {
        return query::bind(sql_.any_deferred, {.queue = queue_.name, .limit = 1});
    }

    // Goes on without a pause while it finds a full page of work, so it keeps up with publishers.
    void step() try {
        const auto started = queue_.timeline.now();
        const bool promoted_many = promote_jobs() > upkeep_page / 2;
        delete_replaced_jobs();
        take_keys_from_dependents();
        const auto ended = queue_.timeline.now();
        const auto rest = promoted_many ? 0s : std::min<Time::duration>(9 * (ended - started), 5s);
        rested_at = queue_.timeline.after_rest(rest);
        due = promoted_many ? ended : std::max<Time>(rested_at, ended + 50ms);
    } catch (const Error& error) {
        report_upkeep_error(consumer_, error);
        due = runtime::never; // until the next poll
    }

    Time due = runtime::never; // of the next step; never while no job is deferred
    Time rested_at;            // a poll that finds deferred jobs causes no step before this

private:
    struct Promotion {
        Id job;
        std::optional<Id> ended; // the job that still has rank 0
    };
    // A deferred job, and the job that holds its key.
    struct Contest {
        Id deferred, holder;
        lifecycle::Marker deferred_marker, holder_marker;
    };

    [[nodiscard]] db::Result read(const sql::Statement& statement) const {
        const std::array calls{query::bind(
            statement, {.queue = queue_.name, .now = queue_.clock.now(), .limit = upkeep_page})};
        return std::move(queue_.database.read(calls, limits_).front());
    }

    [[nodiscard]] std::int64_t promote_jobs() const {
        const auto rows = read(sql_.promotable);
        std::vector<Promotion> jobs;
        std::map<std::string, std::set<std::string>> keys_by_queue;
        for (std::size_t i = 0; i < rows.rows(); ++i) {
            const auto id = query::decode_id(sql_.promotable, rows.at(i, 0));
            auto& keys = keys_by_queue[as_text(rows.at(i, 2)).value_or("")];
            if (id && keys.insert(as_text(rows.at(i, 1)).value_or("")).second)
                jobs.push_back({*id, query::decode_id(sql_.promotable, rows.at(i, 3))});
        }
        const auto promoted = jobs.empty() ? 0 : promote(jobs);
        for (const auto& [name, keys] : keys_by_queue) wake_process(queue_.table.name(), name);
        return promoted;
    }

    // A push may have taken a key meanwhile. Bisecting keeps that from holding up the other jobs.
    [[nodiscard]] std::int64_t promote(std::span<const Promotion> jobs) const try {
        const auto work = [&](db::Transaction& transaction) {
            std::vector<db::Call> locks, changes;
            for (const auto& one : jobs)
                locks.push_back(query::bind(sql_.try_lock, {.id = one.job}));
            const auto locked = transaction.run(locks);
            for (std::size_t i = 0; i < jobs.size(); ++i) {
                const auto& [job, ended] = jobs[i];
                if (locked[i].rows() == 0) continue;
                if (ended) changes.push_back(query::bind(sql_.release, {.id = *ended}));
                changes.push_back(query::bind(sql_.promote, {.id = job}));
            }
            return transaction.finish(changes);
        };
        return std::ranges::count(
            queue_.database.transact(work, limits_), 1, &db::Result::affected);
    } catch (const Error& error) {
        if (!is_contention(error) || queue_.dialect.capabilities().single_writer) throw;
        const auto half = jobs.size() / 2;
        return half == 0 ? 0 : promote(jobs.first(half)) + promote(jobs.subspan(half));
    }

    void clear_expired_lease(db::Transaction& in, const Id& job) const {
        const auto* leases = std::get_if<sql::LeasePlan>(&queue_.plan.claim);
        if (leases == nullptr || !leases->clear_expired) return;
        in.run(std::array{
            query::bind(*leases->clear_expired, {.now = queue_.clock.now(), .id = job})});
    }

    // Lets `change` finish a transaction that has locked the deferred jobs that `select` finds, and the holders of
    // their keys. Leaves out jobs that have changed, and holders that a worker may have.
    template <class Change>
    void change_holders(
        const sql::Statement& select, std::optional<int> rank, Change change) const {
        const auto rows = read(select);
        if (rows.rows() == 0) return;
        const auto catalog = queue_.schema->catalog();
        auto table = consumer_.config().table;
        table.set_condition(""); // a worker with another `where` may be running the holder
        const sql::TableSql t{queue_.dialect, table, catalog};
        const auto lock_deferred = sql::lock_waiting_job(t, rank, true),
                   lock_holder = sql::lock_waiting_job(t, 0, true);
        transition::ClaimGuard guard(queue_.database, t);
        const auto id_at = [&](std::size_t row, std::size_t column) {
            return query::decode_id(select, rows.at(row, column)).value_or(Id());
        };
        const auto work = [&](db::Transaction& transaction) {
            std::vector<db::Call> locks;
            for (std::size_t i = 0; i < rows.rows(); ++i) {
                const auto& key = rows.at(i, 1);
                clear_expired_lease(transaction, id_at(i, 2));
                locks.push_back(query::bind(lock_deferred, {.id = id_at(i, 0), .key = key}));
                locks.push_back(query::bind(lock_holder, {.id = id_at(i, 2), .key = key}));
            }
            const auto locked = transaction.run(locks);
            std::vector<Id> holders;
            std::map<Id, Contest> by_holder;
            for (std::size_t i = 0; i < rows.rows(); ++i) {
                const auto &deferred = locked[2 * i], &holder = locked[2 * i + 1];
                if (deferred.rows() == 0 || holder.rows() == 0) continue;
                const Contest contest{
                    id_at(i, 0), id_at(i, 2), lifecycle::Marker::in(deferred.at(0, 0)),
                    lifecycle::Marker::in(holder.at(0, 0))};
                if (by_holder.emplace(contest.holder, contest).second)
                    holders.push_back(contest.holder);
            }
            std::vector<Contest> contests;
            for (const Id& id : guard.unclaimed(transaction, holders, queue_.clock.now()))
                contests.push_back(by_holder.at(id));
            return change(transaction, t, contests);
        };
        queue_.database.transact(work, limits_);
    }

    // Completes the pushes with `replace` that found their job running, if that run has failed.
    void delete_replaced_jobs() const {
        std::vector<Value> partition_keys; // which may have waited for these jobs
        const auto remove = [&](db::Transaction& in, const sql::TableSql& t,
                                std::span<const Contest> contests) {
            std::vector<db::Call> deletions;
            std::map<lifecycle::Event, std::vector<Id>> replaced;
            std::vector<Id> holders;
            for (const auto& one : contests) {
                holders.push_back(one.holder);
                replaced[lifecycle::replacement_of(
                             one.holder_marker, one.deferred_marker.job_group)]
                    .push_back(one.holder);
                deletions.push_back(query::bind(sql_.remove, {.id = one.holder}));
            }
            if (queue_.table.ordered_by_key() && !holders.empty()) {
                const auto select = sql::select_keys_of_jobs(t, holders);
                const auto found = in.run(std::array{query::bind(select, {})}).front();
                partition_keys.assign(found.values.begin(), found.values.end());
            }
            const auto now = queue_.clock.now();
            claim::Effects effects;
            for (const auto& [event, ids] : replaced)
                std::ranges::move(
                    transition::effects_on(consumer_.config().effects, in, {t}, event, ids, now),
                    std::back_inserter(effects));
            return in.finish(claim::effect_calls(effects, std::move(deletions)));
        };
        change_holders(sql_.replacing, 2, remove);
        for (const auto& key : partition_keys) consumer_.supervisor().announce_change(as_text(key));
    }

    // A redrive or a move can defer a job behind one that waits for it, or in strict order behind one that follows
    // such a job. None of them would ever run. So a job for which others can wait takes the key.
    void take_keys_from_dependents() const {
        bool has_taken = false;
        const auto take = [&](db::Transaction& in, const sql::TableSql&,
                              std::span<const Contest> contests) {
            std::vector<db::Call> changes;
            for (const auto& one : contests) {
                changes.push_back(query::bind(sql_.demote, {.id = one.holder}));
                changes.push_back(query::bind(sql_.promote, {.id = one.deferred}));
            }
            has_taken = !changes.empty();
            return in.finish(changes);
        };
        change_holders(sql_.outranking, std::nullopt, take);
        if (has_taken) wake_process(queue_.table.name(), queue_.name);
    }

    const consume::Consumer& consumer_;
    const claim::Queue& queue_ = consumer_.queue();
    db::RunOptions limits_;
    sql::UniqueJobSql sql_{{queue_.dialect, queue_.table, queue_.schema->catalog()}};
};

KeyUpkeep::KeyUpkeep(
    const runtime::Runtime& runtime, const std::shared_ptr<notify::TablePoll>& poll,
    const std::vector<const consume::Consumer*>& consumers)
    : first_(*consumers.front()),
      polls_itself_(std::ranges::any_of(
          consumers,
          [](const auto* one) {
              return one->config().options->drain || one->config().options->poll_interval < 500ms;
          })),
      any_deferred_(poll),
      any_ended_window_(poll),
      service_(runtime, [this](Time now) { return step(now); }) {
    for (const auto* consumer : consumers)
        queues_.push_back(std::make_unique<DeferredJobs>(*consumer, limits_));
}

KeyUpkeep::~KeyUpkeep() = default;

KeyUpkeep::Time KeyUpkeep::step(Time now) try {
    if (!any_deferred_.poll().maintains()) return service_.next_tick(notify::TablePoll::interval);
    if (any_deferred_.is_due(now) || now >= next_own_poll_) {
        find_deferred_jobs();
        any_deferred_.repeat(&service_);
        if (polls_itself_) next_own_poll_ = now + 500ms;
    }
    Time next = std::min(any_deferred_.deadline(), next_own_poll_);
    for (const auto& jobs : queues_) {
        if (jobs->due <= now && !service_.stopping()) jobs->step();
        next = std::min(next, jobs->due);
    }
    if (any_ended_window_.is_due(now)) {
        const bool has_more = prune_windows() == upkeep_page;
        if (has_more) any_ended_window_.withdraw();
        any_ended_window_.repeat(&service_, has_more ? 0s : window_pruning_interval);
    }
    return std::min(next, any_ended_window_.deadline());
} catch (const Error& error) {
    report_upkeep_error(first_, error);
    throw;
}

// Does not ask a table that is known to be locked, because that would only occupy a connection.
void KeyUpkeep::find_deferred_jobs() {
    db::Results found;
    if (!queue_.gate->closed() &&
        any_deferred_.read({queues_.front()->select_any_in_table()}, limits_).front().rows() > 0) {
        std::vector<db::Call> calls;
        for (const auto& jobs : queues_) calls.push_back(jobs->select_any());
        found = queue_.database.read(calls, limits_);
    }
    for (std::size_t i = 0; i < queues_.size(); ++i) {
        const bool has_jobs = !found.empty() && found[i].rows() > 0;
        queues_[i]->due = has_jobs ? queues_[i]->rested_at : runtime::never;
    }
}

// Deletes in the order in which pushes lock the windows.
std::int64_t KeyUpkeep::prune_windows() try {
    if (!windows_) {
        control::Schema schema(queue_.database, queue_.table.name());
        if (schema.locate(sql::unique_windows_table) != control::TableAccess::readable) return 0;
        windows_.emplace(schema.statements());
    }
    const std::int64_t now = query::database_time(queue_.database).time_since_epoch().count();
    // The poll repeats this call later, so it must cover the windows that end until then.
    const std::int64_t later = now + std::chrono::microseconds(window_pruning_interval).count();
    const auto any = db::make_call(windows_->ended, {later, std::int64_t{1}});
    if (any_ended_window_.read({any}, limits_).front().rows() == 0) return 0;
    const std::array select{db::make_call(windows_->ended, {now, upkeep_page})};
    const auto ended = std::move(queue_.database.read(select, limits_).front());
    std::vector<db::Call> calls;
    for (std::size_t i = 0; i < ended.rows(); ++i)
        calls.push_back(db::make_call(windows_->erase, {ended.at(i, 0), ended.at(i, 1), now}));
    std::ranges::sort(calls, {}, [](const db::Call& call) { return as_text(call.parameters[1]); });
    return std::ranges::count(queue_.database.write(calls, limits_), 1, &db::Result::affected);
} catch (const Error& error) {
    if (!control::is_unavailable(error) && !is_contention(error)) throw;
    windows_.reset();
    return 0;
}

} // namespace rowq::detail::unique
