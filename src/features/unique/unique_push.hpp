// Applies a conflict policy to the jobs of one push. See unique_slots.hpp for the ranks.
#pragma once

#include "core/engine/publish/push_hooks.hpp"
#include "features/unique/sql/unique_keys.hpp"

#include <atomic>
#include <memory>

namespace rowq::detail::unique {

// A push neither replaces nor relies on a job that has begun its steps as it would on a new one. The statement
// selects a row if the job has any, whose value is 1 if they have lifted its deadline.
using SelectSteps = sql::Statement (*)(const sql::TableSql&, const sql::ControlSql&, const Id& job);

// What a publisher learns about its table at its first unique push. Thread safe.
struct UniqueTable {
    using Read = std::function<db::Result(const std::string& statement)>;
    // Throws `schema` or `invalid_config`, with the remedy, if the table cannot have unique jobs.
    [[nodiscard]] static UniqueTable open(
        db::Kind kind, const TableSpec& table, const Read& read, SelectSteps select_steps);

    TableSpec table; // with the registered lock key
    sql::ControlSql control;
    sql::UniqueJobSql jobs;
    sql::UniqueWindowSql windows;
    sql::Catalog catalog;
    sql::Statement
        find_one; // sql::select_existing_jobs() for one key, which is its first parameter
    SelectSteps select_steps; // null if the user may not read rowq_promises
    std::unique_ptr<std::atomic<bool>> had_duplicates =
        std::make_unique<std::atomic<bool>>(); // in the last batch
};

// `table` is a publisher's description.
[[nodiscard]] std::unique_ptr<KeyedPusher> make_pusher(TableSpec table, SelectSteps select_steps);

} // namespace rowq::detail::unique
