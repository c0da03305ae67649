#include "storage/sql/shards.hpp"

#include "model/table/shards.hpp"
#include "storage/sql/claims/predicates.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

namespace rowq::detail::sql {

namespace {

// Citus can evaluate a function call to find the shard of a new row, so this avoids an array.
std::string nth_shard(std::string_view position, std::span<const Shard> shards = all_shards) {
    return fmt::format("get_byte(decode('{:02x}', 'hex'), {})", fmt::join(shards, ""), position);
}

std::string position_of_text(std::string_view text) {
    return fmt::format("hashtext({}) & {}", text, all_shards.size() - 1);
}

// No row has this address. Unlike "false", the condition does not let Citus skip a shard.
constexpr const char* matches_no_row = "ctid = '(0,0)'";

Sql in_listed_shards(const TableSql& t) {
    return t.column(Role::shard) + " = ANY(CAST(" + Parameter::ids + " AS integer[]))";
}

} // namespace

TableSql for_one_shard(TableSql t) {
    t.in_shard = t.equals(Role::shard, Parameter::shard);
    return t;
}

// An insert into one shard needs no two-phase commit, and returns its ids in the order of its rows.
std::string shard_of_new_job(std::string_view key, std::span<const Shard> shards) {
    if (shards.empty()) shards = all_shards;
    const auto any = fmt::format(
        "mod(hashtext(CAST(statement_timestamp() AS text)) & 65535, {})", shards.size());
    if (key.empty()) return nth_shard(any, shards);
    std::vector<Shard> both(all_shards.begin(), all_shards.end());
    for (const Shard shard : shards) both.push_back(shard);
    const auto of_key = position_of_text(fmt::format("CAST({} AS text)", key));
    return nth_shard(fmt::format("COALESCE({}, {} + {})", of_key, all_shards.size(), any), both);
}

std::string shard_column_ddl() {
    std::string text = fmt::format(
        "bucket integer NOT NULL\n        DEFAULT {}\n        CHECK (bucket = ANY('{{{}}}'))",
        nth_shard(fmt::format("CAST(floor(random() * {}) AS integer)", all_shards.size())),
        fmt::join(all_shards, ","));
    text += "\n        CONSTRAINT bucket_of_partition_key CHECK (bucket = " +
            nth_shard(position_of_text("partition_key")) + ")";
    return text;
}

bool is_shard_column(const CatalogColumn* column) {
    return column != nullptr && !column->nullable &&
           column->default_value.value_or("").find(
               fmt::format("'{:02x}'", fmt::join(all_shards, ""))) != std::string::npos;
}

// Citus skips the other shards, and applies the limit on each remaining shard.
Statement select_due_shards(const TableSql& t) {
    const auto scan = ordered_scan(t);
    return t.statement(
        "SELECT " + t.column(Role::shard) + ", " + t.id + " FROM " + t.name +
            where({in_listed_shards(t), scan.filter, is_claimable(t)}) + scan.order_by + " LIMIT " +
            Parameter::limit,
        {Output::shard, Output::id});
}

Statement select_shard_of_job(const TableSql& t) {
    return t.statement(
        "SELECT " + t.column(Role::shard) + " FROM " + t.name +
        where({in_listed_shards(t), t.equals(Role::id, Parameter::id)}));
}

std::string select_nothing_in_shard(const TableSql& t, Shard shard) {
    return fmt::format(
        "{} AND {} = {}", select_nothing_in_all_shards(t), t.column(Role::shard), shard);
}

std::string select_nothing_in_all_shards(const TableSql& t) {
    return "SELECT 1 FROM " + t.name + " WHERE " + matches_no_row;
}

Statement update_nothing_in_shards(const TableSql& t) {
    return t.statement(
        "UPDATE " + t.name + " SET " + t.equals(Role::shard, t.column(Role::shard)) +
        where({in_listed_shards(t), matches_no_row}));
}

} // namespace rowq::detail::sql
