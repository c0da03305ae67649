#include "sql/buckets.hpp"

#include "sql/predicates.hpp"
#include "table/buckets.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

namespace rowq::detail::sql {

namespace {

// Citus can evaluate a function call to find the shard of a new row, so this avoids an array.
std::string nth_bucket(std::string_view position, std::span<const Bucket> buckets = all_buckets) {
    return fmt::format("get_byte(decode('{:02x}', 'hex'), {})", fmt::join(buckets, ""), position);
}

std::string position_of_text(std::string_view text) {
    return fmt::format("hashtext({}) & {}", text, all_buckets.size() - 1);
}

// No row has this address. Unlike "false", the condition does not let Citus skip a shard.
constexpr const char* matches_no_row = "ctid = '(0,0)'";

Sql in_listed_buckets(const TableSql& t) {
    return t.column(Role::bucket) + " = ANY(CAST(" + Parameter::ids + " AS integer[]))";
}

} // namespace

TableSql for_one_bucket(TableSql t) {
    t.in_bucket = t.equals(Role::bucket, Parameter::bucket);
    return t;
}

// An insert into one shard needs no two-phase commit, and returns its ids in the order of its rows.
std::string bucket_of_new_job(std::string_view key, std::span<const Bucket> buckets) {
    if (buckets.empty()) buckets = all_buckets;
    const auto any = fmt::format(
        "mod(hashtext(CAST(statement_timestamp() AS text)) & 65535, {})", buckets.size());
    if (key.empty()) return nth_bucket(any, buckets);
    std::vector<Bucket> both(all_buckets.begin(), all_buckets.end());
    for (const Bucket bucket : buckets) both.push_back(bucket);
    const auto of_key = position_of_text(fmt::format("CAST({} AS text)", key));
    return nth_bucket(fmt::format("COALESCE({}, {} + {})", of_key, all_buckets.size(), any), both);
}

std::string bucket_column_ddl() {
    std::string text = fmt::format(
        "bucket integer NOT NULL\n        DEFAULT {}\n        CHECK (bucket = ANY('{{{}}}'))",
        nth_bucket(fmt::format("CAST(floor(random() * {}) AS integer)", all_buckets.size())),
        fmt::join(all_buckets, ","));
    text += "\n        CONSTRAINT bucket_of_partition_key CHECK (bucket = " +
            nth_bucket(position_of_text("partition_key")) + ")";
    return text;
}

bool is_bucket_column(const CatalogColumn* column) {
    return column != nullptr && !column->nullable &&
           column->default_value.value_or("").find(
               fmt::format("'{:02x}'", fmt::join(all_buckets, ""))) != std::string::npos;
}

// Citus skips the shards of other buckets, and applies the limit on each remaining shard.
Statement select_due_buckets(const TableSql& t) {
    const auto scan = ordered_scan(t);
    return t.statement(
        "SELECT " + t.column(Role::bucket) + ", " + t.id + " FROM " + t.name +
            where({in_listed_buckets(t), scan.filter, is_claimable(t)}) + scan.order_by +
            " LIMIT " + Parameter::limit,
        {Output::bucket, Output::id});
}

Statement select_bucket_of_job(const TableSql& t) {
    return t.statement(
        "SELECT " + t.column(Role::bucket) + " FROM " + t.name +
        where({in_listed_buckets(t), t.equals(Role::id, Parameter::id)}));
}

std::string select_nothing_in_bucket(const TableSql& t, Bucket bucket) {
    return fmt::format(
        "{} AND {} = {}", select_nothing_in_all_buckets(t), t.column(Role::bucket), bucket);
}

std::string select_nothing_in_all_buckets(const TableSql& t) {
    return "SELECT 1 FROM " + t.name + " WHERE " + matches_no_row;
}

Statement update_nothing_in_buckets(const TableSql& t) {
    return t.statement(
        "UPDATE " + t.name + " SET " + t.equals(Role::bucket, t.column(Role::bucket)) +
        where({in_listed_buckets(t), matches_no_row}));
}

} // namespace rowq::detail::sql
