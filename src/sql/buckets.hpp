// SQL for tables with a bucket column, which exist on PostgreSQL only. Citus runs a statement on one
// shard if every mention of the table names the same bucket. It runs other statements on all shards,
// and then allows neither FOR UPDATE nor recursive or correlated queries.
#pragma once

#include "sql/table_sql.hpp"
#include "table/buckets.hpp"

namespace rowq::detail::sql {

// Makes the statements that are built from `t` apply to Parameter::bucket, if the table has buckets.
[[nodiscard]] TableSql for_one_bucket(TableSql t);

// An expression for the bucket of a new job, given the SQL of its partition key, which may be empty
// or NULL. All jobs of one statement that have no key get the same one of `buckets`, or of all
// if that is empty.
[[nodiscard]] std::string bucket_of_new_job(std::string_view key, std::span<const Bucket> buckets);

// The definition of the standard table's bucket column, whose constraint rejects the values that
// no worker would visit and the jobs of a partition key that are outside its bucket.
[[nodiscard]] std::string bucket_column_ddl();
[[nodiscard]] bool is_bucket_column(const CatalogColumn* column); // judging by its default

// Selects the bucket and id of the first `limit` claimable jobs in the buckets that `ids` lists.
[[nodiscard]] Statement select_due_buckets(const TableSql& t);
// Selects the bucket of the job `id`, if that is one of those that `ids` lists.
[[nodiscard]] Statement select_bucket_of_job(const TableSql& t);
// Reads no row, but waits for a locked shard, and fails if a data node is down.
[[nodiscard]] std::string select_nothing_in_all_buckets(const TableSql& t);
[[nodiscard]] std::string select_nothing_in_bucket(const TableSql& t, Bucket bucket);
// Changes no row, but counts as a write to the shard of each bucket that `ids` lists.
[[nodiscard]] Statement update_nothing_in_buckets(const TableSql& t);

} // namespace rowq::detail::sql
