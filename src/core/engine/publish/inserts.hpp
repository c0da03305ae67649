// Turns the jobs of one push into multi-row inserts, and reads their ids.
#pragma once

#include "core/engine/claim/settle/effects.hpp"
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

// What a feature outside the core writes in the transaction of one push.
class PushEffects {
public:
    struct Job {
        std::size_t index; // within the push
        Id id;
    };
    // An existing job that a unique push keeps in place of its own.
    struct Duplicate {
        Id id;
        bool row_keeps_result; // false also if only a deduplication window has named the job
    };
    using Read = std::function<db::Result(const std::string& statement)>; // to inspect the schema
    // Called before each push, and may change its settings. Returns null if it has nothing to write.
    using Source =
        std::function<std::shared_ptr<PushEffects>(std::vector<Inserts::Settings>&, const Read&)>;

    virtual ~PushEffects() = default;
    // Called after these jobs were inserted, and again if the transaction is retried. May read and
    // lock rows. An Error undoes the push.
    [[nodiscard]] virtual claim::Effects effects_for(
        db::Transaction& in, std::span<const Job> jobs) = 0;
    // Throws Error if a unique push must not keep these existing jobs in place of its own.
    virtual void check_duplicates(db::Transaction& in, std::span<const Duplicate> kept) = 0;
    // Not called if the application commits the transaction itself.
    virtual void committed() noexcept = 0;
};

// Returns the effects of a broker's pushes to a table. May outlive the broker.
using PushEffectsByTable = std::function<PushEffects::Source(const TableSpec&)>;
[[nodiscard]] PushEffectsByTable push_effects_of(BrokerCore& core);
[[nodiscard]] PushEffectsByTable push_effects_of(Broker& broker);

} // namespace rowq::detail
