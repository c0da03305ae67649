// Reads and writes the usage of limits in the control tables.
#pragma once

#include "core/foundation/runtime/timeline.hpp"
#include "core/storage/db/database.hpp"
#include "features/limits/limit_usage.hpp"
#include "features/limits/sql/limits.hpp"

#include <chrono>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace rowq::detail::limits {

// Rows are changed by compare-and-swap, any number of them in one statement. No lock outlasts a round trip, so a
// frozen process cannot block others.
//
// Not thread safe. Methods throw Error if the database fails or refuses.
class LimitLedger {
public:
    struct Row {
        Timestamp now = {};                       // the database's time
        std::optional<std::int64_t> version = {}; // empty: the row does not exist
        LimitUsage usage = {};                    // without shares that have ended
    };

    using Rows = std::map<AccountId, Row>;
    using Holders = std::set<std::int64_t>;

    LimitLedger(
        db::Database& database, std::shared_ptr<const sql::LimitSql> statements,
        db::RunOptions limits = {});

    // A random number that identifies this object's shares.
    [[nodiscard]] std::int64_t holder() const noexcept { return holder_; }
    [[nodiscard]] db::Database& database() const noexcept { return database_; }
    [[nodiscard]] const sql::LimitSql& statements() const noexcept { return *sql_; }
    [[nodiscard]] const db::RunOptions& timeouts() const noexcept { return limits_; }

    // The result has a row for each of the ids.
    [[nodiscard]] Rows read(std::span<const AccountId> ids);
    [[nodiscard]] Row read(const AccountId& id) { return read({&id, 1}).at(id); }
    // Returns the first 10,000 rows of partition keys that are in use.
    [[nodiscard]] std::vector<Row> read_keys(const std::string& queue);
    // Stores the usage of each row that still has the given version, and returns their ids. The rows
    // are locked in the same order everywhere, so two swaps cannot deadlock.
    [[nodiscard]] std::set<AccountId> swap(const Rows& changed);

    // Returns those of the holders whose lock is free, in one round trip; see HolderLocks.
    [[nodiscard]] Holders without_lock(Holders holders);

private:
    using Time = runtime::Time;

    [[nodiscard]] Rows without_dead_holders(Rows rows);

    db::Database& database_;
    std::shared_ptr<const sql::LimitSql> sql_;
    db::RunOptions limits_;
    std::int64_t holder_;
    // Counts up from a random start, so that a row that is deleted and created again never repeats
    // a version.
    std::int64_t last_version_ = holder_;
    Holders live_holders_; // known to be alive until `live_until_`
    Time live_until_{};
};

} // namespace rowq::detail::limits
