// Finds the jobs that have the keys of a unique push, and keeps them from starting until it commits.
//
// The push's own transaction may be an application's. It can then have an old snapshot, uncommitted
// jobs, or even the claim of an existing job. So on a server, the broker's connection is asked too: it
// sees the latest commits, and leaves no lock in the caller's transaction.
#pragma once

#include "core/engine/transition/claim_guard.hpp"
#include "features/unique/conflict_policy.hpp"
#include "features/unique/unique_push.hpp"

#include <set>

namespace rowq::detail::unique {

// Make one for each try of the transaction, and keep it until that has ended, because it may hold file
// locks. The arguments must outlive it.
class ExistingJobs {
public:
    using Jobs = std::vector<ExistingJob>;
    using Keys = std::span<const std::string_view>; // sorted

    ExistingJobs(
        db::Database& database, const UniqueTable& table, const PushTransaction& transaction,
        const Inserts& inserts, OnConflict policy)
        : database_(database),
          table_(table),
          transaction_(transaction),
          inserts_(inserts),
          policy_(policy) {}

    [[nodiscard]] bool asks_broker() const {
        return transaction_.is_callers && !can_.single_writer;
    }
    // Reads through the broker if asks_broker(), and otherwise in the transaction.
    [[nodiscard]] db::Results read_latest(
        db::Transaction& in, std::span<const db::Call> calls) const;

    // The first search may miss jobs that the insert will run into, where that is cheaper. Sorted by
    // key, with the deferred jobs last.
    enum class Search : std::uint8_t { first, complete };
    [[nodiscard]] Jobs find(db::Transaction& in, Keys keys, Search search) const;
    // Decodes a result of sql::select_existing_jobs().
    [[nodiscard]] Jobs decode(const db::Result& rows, Keys keys) const;

    // Afterwards, a job that is neither running nor gone cannot start before the commit, unless the
    // policy is `keep`. Returns false if a job has changed, so that the push must search again.
    [[nodiscard]] bool lock(db::Transaction& in, Jobs& jobs);

    [[nodiscard]] Timestamp database_time(db::Transaction& in) const;

private:
    [[nodiscard]] std::vector<ExistingJob*> fail_to_lock(
        db::Transaction& in, const std::vector<ExistingJob*>& jobs) const;
    void find_claimed(db::Transaction& in, Jobs& jobs);
    void find_progress(db::Transaction& in, Jobs& jobs) const;

    db::Database& database_;
    const UniqueTable& table_;
    const PushTransaction& transaction_;
    const Inserts& inserts_;
    const OnConflict policy_;
    const sql::TableSql t_{inserts_.t.dialect, table_.table, table_.catalog};
    const sql::Capabilities can_ = t_.dialect.capabilities();
    const bool claims_lock_rows_ = t_.uses(ClaimStrategy::row_lock) && !can_.single_writer;
    std::set<std::pair<Id, bool>> missed_; // the jobs, and their ranks, that could not be locked
    std::optional<transition::ClaimGuard> guard_;
};

} // namespace rowq::detail::unique
