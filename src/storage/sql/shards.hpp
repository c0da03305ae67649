// SQL for tables with a shard column, which exist on PostgreSQL only. Citus runs a statement on one
// shard if every mention of the table names the same shard. It runs other statements on all shards,
// and then allows neither FOR UPDATE nor recursive or correlated queries.
#pragma once

#include "model/table/shards.hpp"
#include "storage/sql/table_sql.hpp"

namespace rowq::detail::sql {

// Makes the statements that are built from `t` apply to Parameter::shard, if the table has shards.
[[nodiscard]] TableSql for_one_shard(TableSql t);

// An expression for the shard of a new job, given the SQL of its partition key, which may be empty
// or NULL. All jobs of one statement that have no key get the same one of `shards`, or of all
// if that is empty.
[[nodiscard]] std::string shard_of_new_job(std::string_view key, std::span<const Shard> shards);

// The definition of the standard table's shard column, whose constraint rejects the values that
// no worker would visit and the jobs of a partition key that are outside its shard.
[[nodiscard]] std::string shard_column_ddl();
[[nodiscard]] bool is_shard_column(const CatalogColumn* column); // judging by its default

// Selects the shard and id of the first `limit` claimable jobs in the shards that `ids` lists.
[[nodiscard]] Statement select_due_shards(const TableSql& t);
// Selects the shard of the job `id`, if that is one of those that `ids` lists.
[[nodiscard]] Statement select_shard_of_job(const TableSql& t);
// Reads no row, but waits for a locked shard, and fails if a data node is down.
[[nodiscard]] std::string select_nothing_in_all_shards(const TableSql& t);
[[nodiscard]] std::string select_nothing_in_shard(const TableSql& t, Shard shard);
// Changes no row, but counts as a write to each shard that `ids` lists.
[[nodiscard]] Statement update_nothing_in_shards(const TableSql& t);

} // namespace rowq::detail::sql
