// Reads and writes the limits of one job table in the control tables.
#pragma once

#include "features/control/last_known.hpp"
#include "features/control/shared_state.hpp"
#include "features/limits/sql/limits.hpp"

#include <rowq/limit.hpp>

#include <memory>
#include <span>
#include <string>
#include <vector>

namespace rowq::detail::limits {

using KnownLimits =
    control::LastKnown<std::pair<std::string, bool>, Limit>; // by queue and per_partition_key

// Decodes the result of LimitSql::select_limits; see decode_limit_values().
[[nodiscard]] KnownLimits::Rows decode_limits(const db::Result& rows);

// Both throw `invalid_config` for a mistake.
void check_limit_queue(const TableSpec& table, const std::string& queue);
void check_limit(const TableSpec& table, const Limit& limit);

[[nodiscard]] std::string digest_of(const Limit& limit); // see declarations.hpp

// Thread safe. All methods throw Error if the database fails or refuses.
class LimitStore {
public:
    // `tables` have been located, and outlive the store.
    explicit LimitStore(const control::SharedState& tables)
        : tables_(tables),
          sql_(std::make_shared<const sql::LimitSql>(tables.schema().statements())) {}

    [[nodiscard]] const std::shared_ptr<const sql::LimitSql>& statements() const noexcept {
        return sql_;
    }

    [[nodiscard]] std::vector<Limit> read() const;
    void set(const Limit& limit) const;     // for an operator
    void declare(const Limit& limit) const; // keeps an operator's setting
    // Leaves the limit to its declarers. Returns false unless an operator has set it.
    [[nodiscard]] bool end_override(const std::string& queue, bool per_partition_key) const;
    void remove(const std::string& queue, bool per_partition_key) const;
    void prune_usage() const;

private:
    const control::SharedState& tables_;
    std::shared_ptr<const sql::LimitSql> sql_;
};

[[nodiscard]] inline std::string limit_subject(const Limit& limit) {
    return (limit.per_partition_key ? "key-limit:" : "limit:") + limit.queue;
}

} // namespace rowq::detail::limits
