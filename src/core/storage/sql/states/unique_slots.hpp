// The column unique_slot, which claims test and changes of state reset. It stores the *rank* of a job among
// those with the same unique key.
//
// A unique index on (rank, key, queue) admits one job to each rank of a key, and claims take no job
// whose rank is above 0. Two jobs of a key therefore never run at once, whatever publishers and
// workers do.
//
//   NULL       the job has no key, or has ended
//   0          the job holds its key
//   1          the job is deferred until it can move to rank 0
//   2          likewise, and it replaces the job with rank 0 if that fails
//   3 or more  like 1, but pushes ignore it; one per job, so that a redrive meets no conflict
#pragma once

#include "core/storage/sql/table_sql.hpp"

#include <functional>

namespace rowq::detail::sql {

inline constexpr std::string_view generated_queue_column = "unique_queue"; // see galera_index_ddl()

[[nodiscard]] IndexParts unique_index(const TableSql& t);
[[nodiscard]] const CatalogIndex* find_unique_index(const TableSql& t); // null if it is missing
// Galera lets two writes conflict if their entries in a unique index are alike, unless these are NULL in
// every column. All jobs of a queue that have no key would conflict. This DDL replaces the queue in the
// index with a generated column that is NULL for them. Empty if there is nothing to replace.
[[nodiscard]] std::optional<std::string> galera_index_ddl(
    const TableSql& t, const std::function<std::string(const Statement&)>& read_text);

// These two conditions are empty if the table has no unique keys.
[[nodiscard]] Sql is_not_deferred(const TableSql& t);
// In strict order a deferred job keeps its place, unless it would block the job that it waits for.
[[nodiscard]] Sql waits_for_no_later_job(const TableSql& t);

// The rank of a job that is redriven, within its queue or from another queue or table.
[[nodiscard]] Sql redriven_rank(const TableSql& t, bool moves);
// The rank in which a new job conflicts with the last job of its key, which is a Parameter::data.
[[nodiscard]] Sql last_rank(const TableSql& t);

// The parts from which these and other statements on ranks are built.
[[nodiscard]] std::string rank_of(const TableSql& t);
[[nodiscard]] Sql in_key_queue(
    const TableSql& t, const Sql& queue); // only for jobs that have a rank
[[nodiscard]] std::string key_queue_of_row(const TableSql& t);
// The clauses that look a key up in the ranks from `first` to `last`.
[[nodiscard]] Sql where_in_ranks(const TableSql& t, int first, int last, const Sql& condition);
// The id of the job that holds the key of the outer row and meets `condition`, or NULL.
[[nodiscard]] Sql key_holder(const TableSql& t, const Sql& condition = {});
// For key_holder(): the holder comes after the outer row in the claim order.
[[nodiscard]] Sql is_later_job(const TableSql& t);
// A rank above 2 that no other job has. Larger ranks are promoted first, and go to smaller ids.
[[nodiscard]] std::string own_rank(const TableSql& t);

} // namespace rowq::detail::sql
