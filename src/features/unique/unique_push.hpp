// Applies a conflict policy to the jobs of one push. See sql/push/unique_keys.hpp for the ranks.
#pragma once

#include "core/engine/transition/transitions.hpp"
#include "core/engine/publish/inserts.hpp"
#include "features/unique/sql/unique_keys.hpp"

#include <atomic>
#include <memory>

namespace rowq::detail {

// What a publisher learns about its table at its first unique push. Thread safe.
struct UniqueTable {
    using Read = std::function<db::Result(const std::string& statement)>;
    // Throws `schema` or `invalid_config`, with the remedy, if the table cannot have unique jobs.
    [[nodiscard]] static UniqueTable open(db::Kind kind, const TableSpec& table, const Read& read);

    TableSpec table; // with the registered lock key
    sql::ControlSql control;
    sql::UniqueJobSql jobs;
    sql::UniqueWindowSql windows;
    sql::Catalog catalog;
    sql::Statement
        find_one;     // sql::select_existing_jobs() for one key, which is its first parameter
    bool reads_steps; // the user may read rowq_promises
    std::unique_ptr<std::atomic<bool>> had_duplicates =
        std::make_unique<std::atomic<bool>>(); // in the last batch
};

// Where a push writes.
struct PushTransaction {
    std::function<void(const db::Database::Work&)> run;
    // The connection is a handler's or the application's. It may have an old snapshot, uncommitted
    // jobs, or the claim of an existing job.
    bool is_callers = false;
    bool stays_open = false;      // the caller commits after the push
    bool survives_errors = false; // a failed run() leaves the transaction as it was
    PushEffects* effects = nullptr;
    const control::TransitionEffects& transition_effects; // for the jobs that it replaces
};

[[nodiscard]] PushResults push_with_keys(
    db::Database& database, const UniqueTable& table, const PushTransaction& transaction,
    Inserts& inserts, std::span<const std::string> keys);

} // namespace rowq::detail
