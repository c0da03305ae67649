// Sets and lists the limits of a table, and finds those that hold a job back.
#pragma once

#include "operations/admin/source.hpp"

#include <rowq/limit.hpp>

#include <optional>
#include <string>
#include <vector>

namespace rowq::detail::admin {

// These implement the methods of rowq::Admin with the same names.
void set_limit(db::Database& database, const TableSpec& table, const Limit& limit);
bool delete_limit(
    db::Database& database, const TableSpec& table, const std::string& queue,
    bool per_partition_key);
[[nodiscard]] std::vector<LimitStatus> list_limits(db::Database& database, const TableSpec& table);

// A limit that allows no further job to start now.
struct ReachedLimit {
    Limit limit = {};
    std::optional<std::int64_t> slots_in_use = {}; // set if the concurrency is reached
    std::optional<Timestamp> next_token = {};      // set if the rate is reached
};

// Returns the limits of the queue, and of the partition key in it, that are reached.
[[nodiscard]] std::vector<ReachedLimit> reached_limits(
    db::Database& database, const TableSpec& table, const std::string& queue,
    const std::optional<std::string>& partition_key);

} // namespace rowq::detail::admin
