// Reads and writes the usage of limits in the control tables.
#pragma once

#include "engine/admission/limit_usage.hpp"
#include "storage/db/database.hpp"
#include "storage/sql/control/limits.hpp"

#include <chrono>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace rowq::detail::admission {

// Identifies a row of usage within its queue: the queue's own, or that of one partition key.
using UsageRowId = std::int64_t;
inline constexpr UsageRowId queue_usage_row = 0;
struct AccountId {
    std::string queue;
    UsageRowId usage_row = queue_usage_row;

    // NOLINTNEXTLINE(modernize-use-nullptr): clang-tidy 14 misreads the implicit comparison with 0
    auto operator<=>(const AccountId&) const = default;
};

// Lower-cases a name and trims its trailing spaces, as the usual collations do when they compare.
[[nodiscard]] std::string folded(std::string_view name);
// A positive hash of the key. On MySQL it ignores case and trailing spaces, as most columns do.
[[nodiscard]] UsageRowId key_usage_row(db::Kind kind, std::string_view key);

// Rows are changed by compare-and-swap, any number of them in one statement. No lock outlasts a round trip, so a
// frozen process cannot block others, and waiting for a limit writes nothing.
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

    LimitLedger(
        db::Database& database, std::shared_ptr<const sql::LimitSql> statements,
        db::RunOptions limits = {});

    // A random number that identifies this object's shares.
    [[nodiscard]] std::int64_t holder() const noexcept { return holder_; }
    [[nodiscard]] const sql::LimitSql& statements() const noexcept { return *sql_; }
    [[nodiscard]] const db::RunOptions& timeouts() const noexcept { return limits_; }

    // The result has a row for each of the ids.
    [[nodiscard]] Rows read(std::span<const AccountId> ids);
    [[nodiscard]] Row read(const AccountId& id) { return read({&id, 1}).at(id); }
    // Returns the first 10,000 rows of partition keys that are in use.
    [[nodiscard]] std::vector<Row> read_keys(const std::string& queue);
    // Stores the usage of each row that still has the given version. Returns the others, as they are
    // now. The rows are locked in the same order everywhere, so two swaps cannot deadlock.
    [[nodiscard]] Rows swap(const Rows& changed);

    // Asks the database whether a HolderLock is held.
    [[nodiscard]] bool is_locked(std::int64_t holder);

private:
    using Time = std::chrono::steady_clock::time_point;

    [[nodiscard]] Row decode(const db::Result& result, std::size_t index);
    [[nodiscard]] bool has_ended(const SlotShare& share, Timestamp now);

    db::Database& database_;
    std::shared_ptr<const sql::LimitSql> sql_;
    db::RunOptions limits_;
    std::int64_t holder_;
    // Counts up from a random start, so that a row that is deleted and created again never repeats
    // a version.
    std::int64_t last_version_ = holder_;
    std::vector<std::int64_t> live_holders_; // known to be alive until `live_until_`
    Time live_until_{};
};

} // namespace rowq::detail::admission
