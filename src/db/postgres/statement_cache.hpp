// The prepared statements of one PostgreSQL connection.
#pragma once

#include "db/postgres/connect.hpp"
#include "db/postgres/pipeline.hpp"
#include "db/prepared_statements.hpp"

namespace rowq::detail::db {

// Statements are prepared and described on first use. This costs an extra round trip, because the
// types are needed to encode parameters and to choose the result format. Behind a transaction
// pooler, statements are unnamed: only their types are cached, and every run sends the SQL again.
class PgStatementCache {
public:
    explicit PgStatementCache(const PgShared& shared);

    // Starts a new list of required statements, which are not evicted until the next call.
    void begin_run() noexcept {
        cache_.begin_run();
        missing_.clear();
    }
    void require(const Query& query, std::span<const Value> values = {});
    [[nodiscard]] bool has_missing() const noexcept { return !missing_.empty(); }

    // Call these in order to prepare the missing statements. store() takes the results of the
    // messages that send_prepares() added.
    void send_deallocations(PgPipeline& pipeline);
    void send_prepares(PgPipeline& pipeline);
    void store(std::span<const PgResult> results);

    [[nodiscard]] const PgStatement* find(const Query& query) { return cache_.find(query); }

    // Empties the cache. The server's copies are deallocated before the next prepare, or recurring
    // errors would fill its memory. Behind a transaction pooler there are none to deallocate.
    void clear() noexcept {
        deallocate_all_ = !shared_.pools_transactions();
        cache_.clear();
    }

private:
    const PgShared& shared_;
    PreparedStatements<PgStatement> cache_;
    std::vector<std::pair<const Query*, std::string>> missing_; // to prepare, and their names
    std::string prefix_; // makes statement names unique across connections
    std::uint64_t last_number_ = 0;
    bool deallocate_all_ = false;
};

} // namespace rowq::detail::db
