#include "core/engine/transition/claim_guard.hpp"

#include "core/engine/claim/file_lock/file_lock_claims.hpp"
#include "core/engine/preflight/startup_checks.hpp"
#include "core/foundation/base/value_conversions.hpp"
#include "core/storage/query/bind.hpp"
#include "core/storage/sql/states/job_view.hpp"

namespace rowq::detail::transition {

ClaimGuard::ClaimGuard(db::Database& database, const sql::TableSql& table)
    : refusals_(preflight::check_topology(
          {.cluster = database.cluster()}, {preflight::trait_of(table.table.strategy())})),
      timeline_(database.timeline()),
      file_locks_(database.file_locks()),
      by_key_(table.uses(ClaimStrategy::advisory)),
      table_name_(sql::lower(table.table.relation())) {
    if (by_key_ || (file_locks_ != nullptr && table.uses(ClaimStrategy::row_lock)))
        probe_ = sql::probe_claim(table);
    if (sql::shares_lock_keys(table.table)) read_clock_ = table.dialect.server_clock();
}

std::vector<Id> ClaimGuard::unclaimed(
    db::Transaction& transaction, std::span<const Id> ids, Timestamp now) {
    preflight::throw_errors(refusals_);
    if (!probe_ || ids.empty()) return {ids.begin(), ids.end()};
    // A job may have become due since the caller read the time, or be due by a worker's clock.
    const auto read = [&] { return query::run_in(transaction)(query::bind(*read_clock_, {})); };
    now =
        std::max(now, read_clock_ ? as_timestamp(read().at(0, 0)).value() : timeline_.wall_time());
    now += preflight::max_clock_skew;
    std::vector<db::Call> calls;
    for (const auto& id : ids) calls.push_back(query::bind(*probe_, {.now = now, .id = id}));
    const auto results = transaction.run(calls);
    std::vector<Id> found;
    for (std::size_t i = 0; i < ids.size(); ++i) {
        const auto& row = results[i];
        if (row.rows() == 0 || (file_locks_ != nullptr ? take_file_lock(ids[i], row.at(0, 0))
                                                       : as_bool(row.at(0, 0)) == true))
            found.push_back(ids[i]);
    }
    return found;
}

bool ClaimGuard::take_file_lock(const Id& id, const Value& key) {
    const auto number = by_key_ ? claim::key_lock_number(as_text(key).value_or(""))
                                : claim::row_lock_number(table_name_, id);
    if (held_.contains(number)) return true;
    auto lock = file_locks_->try_lock(number);
    if (lock) held_.emplace(number, std::move(*lock));
    return lock.has_value();
}

} // namespace rowq::detail::transition
