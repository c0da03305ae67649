// The assignments that store each state in a job's row. sql/states/job_view.hpp has the reverse.
//
// A change that ends a job also frees its unique key, and one that revives it asks for the key again.
// Unless noted, the functions return an UPDATE or DELETE without its WHERE clause.
#pragma once

#include "core/storage/sql/states/job_view.hpp"

namespace rowq::detail::sql {

// The SET list that marks a job as done or dead, in a table that keeps such jobs. `may_block`: a dead
// job may block its FIFO group, although the description does not say so.
[[nodiscard]] Sql set_finished(const TableSql& t, Status status, bool may_block = false);

// How a job ends without an outcome: it is cancelled, expires or is deleted.
// Only `remove` applies to done and dead jobs.
enum class CancelEffect : std::uint8_t { mark_dead, mark_done, discard, remove };

// The effect of cancelling: the dead state if the table has one, and otherwise that of drop().
[[nodiscard]] CancelEffect cancel_effect(const TableSpec& table) noexcept;
// Whether the description has the columns for this effect.
[[nodiscard]] bool supports_effect(const TableSpec& table, CancelEffect effect) noexcept;
[[nodiscard]] RowChange row_change(CancelEffect effect) noexcept;

// An UPDATE records Inputs::failure. Here and below, MySQL is forced to use `index`.
[[nodiscard]] Sql cancel_change(
    const TableSql& t, CancelEffect effect, const CatalogIndex* index = nullptr);

// Makes a dead job due at Parameter::now and at attempt 1, or waiting if it has a wait mark. With
// `moves`, its queue becomes Parameter::destination.
[[nodiscard]] Sql redrive_update(
    const TableSql& t, bool moves, const CatalogIndex* index = nullptr);
// The same as "INSERT INTO `to` SELECT .. FROM `from`", for a job in a dead-letter table.
[[nodiscard]] Sql redrive_copy(const TableSql& from, const TableSql& to);

// Puts a job that no worker holds into the state. `due` stores Parameter::due_at, and the states of
// failed jobs record Inputs::failure. Only a claim or a settlement stores the states not named here:
// due, waiting, cancelled, expired, failed_by_dependency and deleted.
[[nodiscard]] Sql change_to(
    const TableSql& t, lifecycle::State state, const CatalogIndex* index = nullptr);

} // namespace rowq::detail::sql
