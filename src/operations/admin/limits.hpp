// Sets and lists the limits of a table, and finds those that hold a job back.
#pragma once

#include "features/limits/limit_ledger.hpp"
#include "features/limits/own_limits.hpp"
#include "operations/admin/source.hpp"

#include <rowq/limit.hpp>

#include <optional>
#include <string>
#include <vector>

namespace rowq::detail::admin {

// These implement the methods of rowq::Admin with the same names.
void set_limit(db::Database& database, const TableSpec& table, const Limit& limit);
bool delete_limit(db::Database& database, const TableSpec& table, const Limit& like);
[[nodiscard]] std::vector<LimitStatus> list_limits(db::Database& database, const TableSpec& table);

// A limit that allows no further job to start now.
struct ReachedLimit {
    Limit limit = {};
    std::optional<std::int64_t> slots_in_use = {}; // set if the concurrency is reached
    std::optional<Timestamp> next_token = {};      // set if the rate is reached
};

// The limits of a table, as they were stored at one moment, and their present use. There are none without the control
// tables. Not thread safe.
class LimitReader {
public:
    LimitReader(db::Database& database, const TableSpec& table);

    [[nodiscard]] std::vector<LimitStatus> list();
    // Returns the limits of the queue, and of the partition key in it, that are reached. That of a key has its
    // `partition_key` if the value that is reached is the key's own.
    [[nodiscard]] std::vector<ReachedLimit> reached(
        const std::string& queue, const std::optional<std::string>& partition_key);
    [[nodiscard]] std::map<std::string, ReachedLimit> reached_by_keys(
        const std::string& queue, std::span<const std::string> keys);

private:
    [[nodiscard]] Limit limit_for_all_keys(const std::string& queue) const; // may have no values
    [[nodiscard]] limits::AccountId account_of(
        const std::string& queue, const std::string& key) const;
    void add_own_limits(std::vector<LimitStatus>& all);

    sql::Collation key_collation_;
    std::vector<Limit> limits_;
    limits::OwnLimits own_;
    std::optional<limits::LimitLedger> ledger_;
};

} // namespace rowq::detail::admin
