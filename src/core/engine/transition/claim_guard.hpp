// Keeps an operator's change away from jobs whose claim the row does not show.
#pragma once

#include "core/engine/preflight/findings.hpp"
#include "core/foundation/runtime/timeline.hpp"
#include "core/storage/db/database.hpp"
#include "core/storage/sql/table_sql.hpp"

#include <map>
#include <optional>
#include <span>
#include <vector>

namespace rowq::detail::transition {

// Leases and a server's row locks are visible to SQL on the row. Advisory locks and SQLite's file
// locks are not, so this class tries to take them. Keep it until the transaction has ended, because
// it owns the file locks. Not thread safe.
class ClaimGuard {
public:
    ClaimGuard(db::Database& database, const sql::TableSql& table);

    // Returns those of `ids` that no worker can be running. The transaction must have locked their
    // rows, which keeps workers from claiming them afterwards. With advisory locks, a waiting job is
    // left out too if another job holds its key. Throws `invalid_config` on a cluster whose other
    // nodes may hold locks that this one cannot see.
    [[nodiscard]] std::vector<Id> unclaimed(
        db::Transaction& transaction, std::span<const Id> ids, Timestamp now);

private:
    [[nodiscard]] bool take_file_lock(const Id& id, const Value& key);

    preflight::Findings refusals_;
    runtime::Timeline timeline_;
    db::FileLocks* file_locks_;
    bool by_key_;
    std::string table_name_;
    std::optional<sql::Statement> probe_;
    std::optional<sql::Statement> read_clock_;
    std::map<std::uint64_t, db::FileLock> held_;
};

} // namespace rowq::detail::transition
