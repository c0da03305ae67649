// Reads and writes the limits of one job table in the control tables.
#pragma once

#include "features/control/last_known.hpp"
#include "features/control/schema.hpp"
#include "features/limits/sql/limits.hpp"

#include <rowq/limit.hpp>

#include <memory>
#include <span>
#include <string>
#include <vector>

namespace rowq::detail::control {

using KnownLimits =
    LastKnown<std::pair<std::string, bool>, Limit>; // by queue and per_partition_key

// Reads a column changed_ms. A damaged value counts as 0, and the next change resets it.
[[nodiscard]] std::int64_t decode_changed_time(const Value& value);

// Decodes the result of LimitSql::select_limits. Values that are out of range, as after an edit with SQL,
// become the nearest valid ones. Those that are not integers become the strictest valid ones, so that a
// damaged row never lifts a limit.
[[nodiscard]] KnownLimits::Rows decode_limits(const db::Result& rows);

// Both throw `invalid_config` for a mistake.
void check_limit_queue(const TableSpec& table, const std::string& queue);
void check_limit(const TableSpec& table, const Limit& limit);

[[nodiscard]] std::string digest_of(const Limit& limit); // see declarations.hpp

// Changes limits. Thread safe. All methods throw Error if the database fails or refuses.
class LimitStore {
public:
    // `limits` apply to every statement.
    LimitStore(
        db::Database& database, std::shared_ptr<const sql::LimitSql> statements,
        db::RunOptions limits)
        : database_(database), sql_(std::move(statements)), limits_(limits) {}

    [[nodiscard]] const std::shared_ptr<const sql::LimitSql>& statements() const noexcept {
        return sql_;
    }

    void set(const Limit& limit) const;     // for an operator
    void declare(const Limit& limit) const; // keeps an operator's setting
    // Leaves the limit to its declarers. Returns false unless an operator has set it.
    [[nodiscard]] bool end_override(const std::string& queue, bool per_partition_key) const;
    void remove(const std::string& queue, bool per_partition_key) const;
    void prune_usage() const;

private:
    // Commits the calls together, and returns the number of rows that the last one changed.
    std::int64_t write(const std::vector<db::Call>& calls) const;

    db::Database& database_;
    std::shared_ptr<const sql::LimitSql> sql_;
    db::RunOptions limits_;
};

} // namespace rowq::detail::control
