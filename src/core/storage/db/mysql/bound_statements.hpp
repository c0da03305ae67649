// Statements whose values are sent to MySQL or MariaDB as server-side parameters.
#pragma once

#include "core/storage/db/mysql/error.hpp"
#include "core/storage/db/mysql/handle.hpp"
#include "core/storage/db/prepared_statements.hpp"
#include "core/storage/db/query.hpp"

#include <variant>
#include <vector>

namespace rowq::detail::db {

// Prepares, caches and executes the statements of one connection.
class MysqlBoundStatements {
public:
    using Outcome = std::variant<Result, MysqlFailure>;

    // Returns the first result set and discards the others; only a CALL has several.
    // Throws `database` if the values do not fit the placeholders.
    [[nodiscard]] Outcome run(MYSQL* connection, const Call& call);

    void clear() noexcept { cache_.clear(); }

private:
    struct Entry {
        MysqlStatement statement;
        std::vector<std::size_t> order; // see PositionalStatement
        std::vector<std::size_t> types; // Value::index() of each value; 0 while only NULL was seen
        bool has_fixed_columns = true;

        // Whether the statement can be reused with these values. Records their types.
        [[nodiscard]] bool accepts(const Parameters& values);
    };

    // Prepared statements kept per connection. Small, because the server limits the total over all
    // connections (max_prepared_stmt_count, 16,382 by default).
    static constexpr std::size_t max_cached = 32;
    PreparedStatements<Entry, max_cached> cache_;
};

} // namespace rowq::detail::db
