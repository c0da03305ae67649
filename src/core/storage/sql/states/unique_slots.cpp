#include "core/storage/sql/states/unique_slots.hpp"

#include "core/storage/sql/schema/column_types.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace rowq::detail::sql {

namespace {

// The real queue column, even if partition keys act as FIFO groups. Null if there is none.
const std::string* key_queue_column(const TableSpec& table) {
    if (table.ordered_by_key()) return table.queue_column();
    return table.has(Role::queue) ? &table.column(Role::queue) : nullptr;
}

// The column that gives the queue in the unique index. Null if there is none.
const std::string* indexed_queue_column(const TableSql& t) {
    const auto* queue = key_queue_column(t.table);
    const auto* copy = t.catalog.find(generated_queue_column);
    return queue != nullptr && copy != nullptr && copy->computed ? &copy->name : queue;
}

std::vector<std::string> unique_index_columns(const TableSql& t) {
    std::vector<std::string> names;
    for (const Role role : {Role::unique_slot, Role::unique_key})
        names.emplace_back(t.has(role) ? t.table.column(role) : to_string(role));
    if (const auto* queue = indexed_queue_column(t)) names.push_back(*queue);
    return names;
}

} // namespace

std::string rank_of(const TableSql& t) { return t.column(Role::unique_slot); }

Sql in_key_queue(const TableSql& t, const Sql& queue) {
    const auto* column = indexed_queue_column(t);
    return column == nullptr ? Sql() : t.dialect.quote(*column) + " = " + queue;
}

std::string key_queue_of_row(const TableSql& t) {
    const auto* column = key_queue_column(t.table);
    return column == nullptr ? "''" : t.name + "." + t.dialect.quote(*column);
}

// If its statistics date from an empty table, PostgreSQL may scan the queue's claim index instead, unless it
// has to sort by the rank.
Sql where_in_ranks(const TableSql& t, int first, int last, const Sql& condition) {
    const bool sorts = t.dialect.index_features().may_filter_keys;
    std::string list = std::to_string(first);
    for (int rank = std::min(first + 1, last); rank <= last; ++rank)
        list += fmt::format(", {}", rank);
    const auto ranks = first == last && !sorts ? fmt::format(" = {}", first) : " IN (" + list + ")";
    return where({rank_of(t) + ranks, condition}) + (sorts ? " ORDER BY " + rank_of(t) : "");
}

Sql key_holder(const TableSql& t, const Sql& condition) {
    const Sql same_key = t.equals(Role::unique_key, t.name + "." + t.column(Role::unique_key));
    return "(SELECT " + t.id + " FROM " + t.name + " AS rowq_holder" +
           where_in_ranks(
               t, 0, 0, conjunction({same_key, in_key_queue(t, key_queue_of_row(t)), condition})) +
           ")";
}

Sql is_later_job(const TableSql& t) {
    std::vector<std::string> place;
    for (const auto& column : t.sort_columns()) place.push_back(t.name + "." + column.name);
    return "((" + t.claim_order() + ") > (" + joined(place, ", ") + ")) IS TRUE";
}

std::string own_rank(const TableSql& t) {
    if (const auto* id = t.find(Role::id); id != nullptr && is_integer(*id))
        return "4000000000000000003 - " + t.id + " % 4000000000000000000";
    return "3 + " + std::string(t.dialect.random_integer());
}

IndexParts unique_index(const TableSql& t) {
    auto names = unique_index_columns(t);
    for (auto& name : names) name = t.dialect.quote(name);
    return {"_unique_key", "(" + joined(names, ", ") + ")", names.front() + " IS NOT NULL"};
}

const CatalogIndex* find_unique_index(const TableSql& t) {
    const auto& all = t.catalog.indexes;
    const auto found = std::ranges::find(all, unique_index_columns(t), &CatalogIndex::columns);
    return found == all.end() ? nullptr : &*found;
}

std::optional<std::string> galera_index_ddl(
    const TableSql& t, const std::function<std::string(const Statement&)>& read_text) {
    const auto* index = find_unique_index(t);
    const auto* queue = key_queue_column(t.table);
    if (index == nullptr || queue == nullptr || index->columns.back() != *queue)
        return std::nullopt;
    const auto collation = read_text(t.statement(
        "SELECT COLLATION(MAX(" + t.dialect.quote(*queue) + ")) FROM " + t.name + " WHERE false"));
    const auto type =
        t.catalog.find(*queue)->type + (collation == "binary" ? "" : " COLLATE " + collation);
    return fmt::format(
        "ALTER TABLE {table} ADD {copy} {type} AS (IF({slot} IS NULL, NULL, {queue})) STORED, "
        "DROP INDEX {index}, ADD UNIQUE INDEX {index} ({slot}, {key}, {copy})",
        fmt::arg("table", t.name), fmt::arg("copy", generated_queue_column), fmt::arg("type", type),
        fmt::arg("queue", t.dialect.quote(*queue)), fmt::arg("index", t.dialect.quote(index->name)),
        fmt::arg("slot", t.dialect.quote(index->columns[0])),
        fmt::arg("key", t.dialect.quote(index->columns[1])));
}

Sql is_not_deferred(const TableSql& t) {
    return t.has(Role::unique_slot) ? "(" + rank_of(t) + " > 0) IS NOT TRUE" : "";
}

Sql waits_for_no_later_job(const TableSql& t) {
    if (!t.has(Role::unique_slot)) return {};
    return "(" + is_not_deferred(t) + " OR " + key_holder(t, is_later_job(t)) + " IS NULL)";
}

Sql redriven_rank(const TableSql& t, bool moves) {
    return "CASE" + (moves ? "" : " WHEN " + rank_of(t) + " = 0 THEN 0") + " WHEN " +
           t.column(Role::unique_key) + " IS NOT NULL THEN " + own_rank(t) + " END";
}

// The lock keeps the deferred job from leaving its rank before the insert conflicts with it.
Sql last_rank(const TableSql& t) {
    const Sql key = conjunction(
        {t.equals(Role::unique_key, {Parameter::data, false}),
         in_key_queue(t, {Parameter::queue, false})});
    const auto find = [&](int first, int last, const char* lock) {
        return "(SELECT " + rank_of(t) + " FROM " + t.name + " AS rowq_deferred" +
               where_in_ranks(t, first, last, key) + " LIMIT 1" + lock + "), ";
    };
    if (!t.dialect.capabilities().inserts_lock_their_reads)
        return "COALESCE(" + find(1, 2, " FOR SHARE") + "0)";
    // InnoDB locks what this reads. With a list of ranks, it may scan and wait for a running job.
    return "COALESCE(" + find(1, 1, "") + find(2, 2, "") + "0)";
}

} // namespace rowq::detail::sql
