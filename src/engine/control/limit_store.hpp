// Reads and writes the limits of one job table in the control tables.
#pragma once

#include "engine/control/schema.hpp"
#include "storage/sql/control/limits.hpp"

#include <rowq/limit.hpp>

#include <memory>
#include <span>
#include <string>
#include <vector>

namespace rowq::detail::control {

// Decodes the result of LimitSql::select_limits, in the order of queue and `per_partition_key`. Values that
// are out of range, as after an edit with SQL, become the nearest valid ones. Those that are not
// integers become the strictest valid ones, so that a damaged row never lifts a limit.
[[nodiscard]] std::vector<Limit> decode_limits(const db::Result& rows);

// Not thread safe. All methods throw Error if the database fails or refuses.
class LimitStore {
public:
    // Does not connect. `limits` apply to every statement.
    LimitStore(db::Database& database, std::string_view job_table, db::RunOptions limits);

    // Looks for the tables of limits. The other methods require that they were found.
    [[nodiscard]] TableAccess locate();
    // Calls locate(), and throws `schema` with a hint unless the tables are readable.
    void require();
    // The GRANT statements that a worker needs, without the user.
    [[nodiscard]] std::string grants() const { return schema_.statements().grant_limits(); }
    [[nodiscard]] const std::shared_ptr<const sql::LimitSql>& statements() const noexcept {
        return sql_;
    }

    [[nodiscard]] std::vector<Limit> list();
    void set(const Limit& limit);
    // Like set(), unless the limit exists and was last declared with these values.
    bool declare(const Limit& limit);
    bool remove(const std::string& queue, bool per_partition_key);
    void prune_usage();

private:
    [[nodiscard]] db::Result read_rows();
    void store(const Limit& limit, Value declaration);
    // Commits `call` together with the record of `limit`, and returns the number of changed rows.
    std::int64_t change(const Limit& limit, db::Call call);
    std::int64_t write(std::span<const db::Call> calls);

    db::Database& database_;
    db::RunOptions limits_;
    Schema schema_;
    std::shared_ptr<const sql::LimitSql> sql_;
};

} // namespace rowq::detail::control
