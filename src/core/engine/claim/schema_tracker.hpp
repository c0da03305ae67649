// Keeps a subscription's statements valid while its table is migrated.
//
// Two parts of the SQL come from the catalog: index hints on MySQL, and the column list of a move
// to a dead-letter table. The tracker reads the catalog again and replaces those texts in place.
#pragma once

#include "core/engine/claim/queue.hpp"
#include "core/foundation/runtime/timeline.hpp"

#include <atomic>
#include <chrono>
#include <memory>
#include <mutex>
#include <string>

namespace rowq::detail::claim {

// Safe to use from any thread. If the catalog cannot be read, the statements stay as they are.
class SchemaTracker {
public:
    // `dead_letter`: the destination that the queue's statements were generated with.
    SchemaTracker(const Queue& queue, sql::Catalog catalog, std::string dead_letter);

    // Updates the statements' index hints. Call after a statement fails with ErrorCode::schema.
    void refresh_indexes(const Queue& queue);

    // Call before a claim. If the dialect uses index hints, checks for missing indexes every 5 s.
    void poll_missing_indexes(const Queue& queue);

    // Rereads which columns the job table has. Call before moving a job to a dead-letter table.
    void refresh_columns(const Queue& queue);

    [[nodiscard]] sql::Catalog catalog() {
        const std::lock_guard lock(mutex_);
        return catalog_;
    }

private:
    using Time = runtime::Time;

    void regenerate(const Queue& queue) const;
    void schedule_index_poll(const Queue& queue);

    const std::string dead_letter_;
    std::atomic<Time> next_index_poll_{Time::max()};
    std::mutex mutex_; // guards the members below; held across a read, so results apply in order
    sql::Catalog catalog_;
    Time next_column_read_ = Time::min();
};

// Runs `work`, and again with refreshed statements if a schema change has invalidated them.
// `work` must build its calls itself and leave nothing behind when it throws.
template <class Work>
auto retry_on_schema_change(const Queue& queue, const Work& work) {
    constexpr int max_tries = 4; // a migration may make several changes in quick succession
    for (int tries = 1;; ++tries) {
        try {
            return work();
        } catch (const Error& error) {
            if (error.code() != ErrorCode::schema || tries == max_tries) throw;
        }
        queue.schema->refresh_indexes(queue);
    }
}

} // namespace rowq::detail::claim
