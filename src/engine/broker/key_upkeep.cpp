#include "engine/broker/key_upkeep.hpp"

#include "engine/claim/schema_tracker.hpp"
#include "engine/control/claim_guard.hpp"
#include "engine/control/shared_state.hpp"
#include "foundation/base/value_conversions.hpp"
#include "storage/sql/push/unique_keys.hpp"

#include <rowq/broker.hpp>

#include <algorithm>
#include <array>
#include <set>

namespace rowq::detail::broker {

namespace {

class KeyUpkeep {
public:
    KeyUpkeep(const consume::Consumer& consumer, std::shared_ptr<SharedKeyUpkeep> shared)
        : consumer_(consumer), shared_(std::move(shared)) {}

    // Goes on without a pause while it finds a full page of work, so it keeps up with publishers.
    runtime::Time operator()(runtime::Time started) try {
        using namespace std::chrono_literals;
        std::unique_lock lock(shared_->mutex);
        if (started >= shared_->next_pruning && prune_windows() < page)
            shared_->next_pruning = started + 10s;
        const bool has_windows_to_prune = started >= shared_->next_pruning;
        if (started >= shared_->idle_until && read(sql_.any_deferred_in_table, 1).rows() == 0)
            shared_->idle_until = started + 500ms;
        if (started < shared_->idle_until)
            return has_windows_to_prune ? started : shared_->idle_until;
        lock.unlock();
        const bool waiting = read(sql_.any_deferred, 1).rows() > 0;
        const bool promoted_many = waiting && promote_jobs() > page / 2;
        if (waiting) delete_replaced_jobs();
        const auto now = runtime::Time::clock::now();
        if (promoted_many || has_windows_to_prune) return now;
        return now +
               std::clamp<runtime::Time::duration>(9 * (now - started), waiting ? 50ms : 500ms, 5s);
    } catch (const Error& error) {
        // Claims report outages and table locks.
        if (!error.retryable() && !is_contention(error) && error.code() != ErrorCode::closed &&
            error.code() != ErrorCode::connect)
            consumer_.reporter().report_error(error);
        throw;
    }

private:
    static constexpr std::int64_t page = 500;
    struct Promotion {
        Id job;
        std::optional<Id> ended; // the job that is still in slot 0
    };

    static bool is_contention(const Error& error) {
        return error.cause() == ErrorCause::duplicate || error.cause() == ErrorCause::conflict ||
               error.cause() == ErrorCause::lock_not_available;
    }

    [[nodiscard]] db::Result read(const sql::Statement& statement, std::int64_t limit) const {
        const std::array calls{query::bind(statement, {.queue = queue_.name, .limit = limit})};
        return std::move(queue_.database.read(calls, limits_).front());
    }

    [[nodiscard]] std::int64_t promote_jobs() const {
        const auto rows = read(sql_.promotable, page);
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

    // Completes the pushes with `replace` that found their job running, if that run has failed.
    void delete_replaced_jobs() const {
        const auto rows = read(sql_.replacing, page);
        if (rows.rows() == 0) return;
        const auto catalog = queue_.schema->catalog();
        const sql::TableSql t{queue_.dialect, consumer_.config().table, catalog};
        const auto lock_new = sql::lock_waiting_job(t, 2, true),
                   lock_old = sql::lock_waiting_job(t, 0, true);
        control::ClaimGuard guard(queue_.database, t);
        const auto id_at = [&](std::size_t row, std::size_t column) {
            return query::decode_id(sql_.replacing, rows.at(row, column)).value_or(Id());
        };
        const auto work = [&](db::Transaction& transaction) {
            std::vector<db::Call> locks, deletions;
            for (std::size_t i = 0; i < rows.rows(); ++i) {
                locks.push_back(query::bind(lock_new, {.id = id_at(i, 0), .key = rows.at(i, 1)}));
                locks.push_back(query::bind(lock_old, {.id = id_at(i, 2), .key = rows.at(i, 1)}));
            }
            const auto locked = transaction.run(locks);
            std::vector<Id> candidates;
            std::map<Id, lifecycle::Event> events;
            for (std::size_t i = 0; i < rows.rows(); ++i) {
                const auto &next = locked[2 * i], &old = locked[2 * i + 1];
                if (next.rows() == 0 || old.rows() == 0) continue;
                events[candidates.emplace_back(id_at(i, 2))] = lifecycle::replacement_of(
                    lifecycle::Marker::in(old.at(0, 0)),
                    lifecycle::Marker::in(next.at(0, 0)).group);
            }
            const auto now = queue_.clock.now();
            std::map<lifecycle::Event, std::vector<Id>> replaced;
            for (const Id& id : guard.unclaimed(transaction, candidates, now)) {
                replaced[events.at(id)].push_back(id);
                deletions.push_back(query::bind(sql_.remove, {.id = id}));
            }
            claim::Effects effects;
            for (const auto& [event, ids] : replaced)
                std::ranges::move(
                    control::effects_on(
                        consumer_.config().effects, transaction, {t}, event, ids, now),
                    std::back_inserter(effects));
            return transaction.finish(claim::effect_calls(effects, std::move(deletions)));
        };
        queue_.database.transact(work, limits_);
    }

    // Deletes in the order in which pushes lock the windows.
    [[nodiscard]] std::int64_t prune_windows() const try {
        control::Schema schema(queue_.database, queue_.table.name());
        if (schema.locate(sql::unique_keys_table) != control::TableAccess::readable) return 0;
        const sql::UniqueWindowSql windows(schema.statements());
        const std::int64_t now = queue_.clock.now().time_since_epoch().count();
        const auto ended = std::move(
            queue_.database.read(std::array{db::make_call(windows.ended, {now, page})}, limits_)
                .front());
        std::vector<db::Call> calls;
        for (std::size_t i = 0; i < ended.rows(); ++i)
            calls.push_back(db::make_call(windows.erase, {ended.at(i, 0), ended.at(i, 1), now}));
        std::ranges::sort(
            calls, {}, [](const db::Call& call) { return as_text(call.parameters[1]); });
        return std::ranges::count(queue_.database.write(calls, limits_), 1, &db::Result::affected);
    } catch (const Error& error) {
        if (!control::is_unavailable(error) && !is_contention(error)) throw;
        return 0;
    }

    const consume::Consumer& consumer_;
    std::shared_ptr<SharedKeyUpkeep> shared_;
    const claim::Queue& queue_ = consumer_.queue();
    db::RunOptions limits_ = queue_.database.lock_limits(std::chrono::milliseconds(250));
    sql::UniqueJobSql sql_{{queue_.dialect, queue_.table, queue_.schema->catalog()}};
};

} // namespace

runtime::Service::Step key_upkeep(
    const consume::Consumer& consumer, std::shared_ptr<SharedKeyUpkeep> shared) {
    return KeyUpkeep(consumer, std::move(shared));
}

} // namespace rowq::detail::broker
