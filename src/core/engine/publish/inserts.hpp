// Turns the jobs of one push into multi-row inserts, and reads their ids.
#pragma once

#include "core/engine/publish/column_values.hpp"
#include "core/storage/query/bind.hpp"
#include "core/storage/sql/table_sql.hpp"

#include <map>
#include <mutex>

namespace rowq::detail {

struct Inserts;

// Caches a table's insert statements by shape and row count. Thread safe.
class InsertCache {
public:
    [[nodiscard]] const sql::Statement& get(
        const Inserts& push, const sql::InsertShape& shape, std::size_t rows);

private:
    std::mutex mutex_;
    std::map<std::pair<sql::InsertShape, std::size_t>, std::optional<sql::Statement>> inserts_;
};

struct Inserts {
    // Maximum rows per round trip. A full chunk is a single insert, because MySQL and MariaDB copy
    // the rest of a multi-statement packet for each statement in it.
    static constexpr std::size_t max_rows = 1'000;

    // The queue and the checked options of a job, or of all.
    struct Settings {
        std::string queue;
        PushOptions options;
        ColumnValues columns;
    };
    // The job at `index` of the push, with its unique key. Without a rank, it gets sql::last_rank().
    struct KeyedRow {
        std::size_t index;
        std::string_view key;
        std::optional<std::int64_t> rank = {};
    };
    // The calls of one round trip.
    struct Chunk {
        std::vector<db::Call> calls;
        // For each call, the id that each of its rows supplies, or Null. No rows: Dialect::id_step().
        std::vector<std::vector<Value>> rows;
    };

    // Encodes rows from `next` on, up to `count`, and advances `next`. The rows are those of `keyed`
    // or, if that is empty, the jobs of the push.
    [[nodiscard]] Chunk chunk(
        std::size_t& next, std::size_t count, std::span<const KeyedRow> keyed = {}) const;
    // Returns the ids of one call's `rows`. Throws `publish` if one is missing.
    [[nodiscard]] std::vector<Id> ids(const std::vector<Value>& rows, const db::Result& result);

    sql::TableSql t;
    InsertCache& cache;
    const Clock& clock;
    const PublisherCore::EncodeJob& encode;
    std::vector<Settings> settings; // one for all jobs, or one for each
    std::optional<sql::Statement> id_step = t.dialect.id_step();
    sql::Statement id_format = t.statement(""); // for query::decode_id()
    std::uint64_t step = 1;
    const sql::Catalog* catalog = &t.catalog; // empty, except in unique pushes
    bool needs_ids = true;                    // if false, ids() omits those that it cannot learn
};

} // namespace rowq::detail
