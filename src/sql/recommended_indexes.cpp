#include "sql/recommended_indexes.hpp"

#include "sql/table_sql.hpp"

#include <utility>

namespace rowq::detail::sql {

std::vector<std::string> index_advice(
    const Dialect& dialect, const Table& table, const Catalog& catalog) {
    std::vector<std::string> texts;
    const auto claims = choose_claim_index(dialect, table, catalog);
    if (claims.index == nullptr)
        texts.push_back(
            "no index serves the claim order, so claims slow down as the backlog grows; add: " +
            claim_index_ddl(dialect, table));
    else if (!claims.skips_finished)
        texts.push_back(
            "claims scan finished rows in index \"" + claims.index->name +
            "\" and slow down as these accumulate; add: " + claim_index_ddl(dialect, table));
    if (!table.fifo() || table.strategy() != ClaimStrategy::lease) return texts;
    const auto leases = choose_lease_index(dialect, table, catalog);
    // A search of all FIFO groups uses a correlated subquery, in which MySQL cannot scan an index
    // range.
    const bool reads_whole_group = table.all_groups() && !dialect.index_features().partial;
    if (leases.index == nullptr || (reads_whole_group && !leases.skips_finished))
        texts.push_back(
            "no index finds the running job of a FIFO group, so large groups slow claims; add: " +
            in_flight_index_ddl(dialect, table));
    return texts;
}

namespace {

// An index on the queue columns and `order`, with processed_at if it cannot be partial.
// Indexes with different definitions get different names, so that one can be added beside another.
IndexParts index_on(
    const TableSql& t, std::string suffix, const std::string& order, std::string predicate) {
    std::vector<std::string> columns;
    if (const auto* queue = t.table.queue_column()) columns.push_back(t.dialect.quote(*queue));
    if (t.has(Role::queue)) columns.push_back(t.column(Role::queue));
    if (t.has(Role::processed_at)) {
        suffix += t.table.all_groups() ? "_all_pending" : "_pending";
        if (!t.dialect.index_features().partial)
            columns.insert(
                columns.end() - (t.table.all_groups() ? 1 : 0), t.column(Role::processed_at));
    }
    columns.push_back(order);
    return {std::move(suffix), "(" + joined(columns, ", ") + ")", std::move(predicate)};
}

} // namespace

IndexParts claim_index(const Dialect& dialect, const Table& table) {
    const TableSql t{dialect, table};
    return index_on(
        t, table.ordered_by_key() ? "_by_key" : "_claim", t.claim_order(),
        t.has(Role::processed_at) ? t.column(Role::processed_at) + " IS NULL" : "");
}

std::string claim_index_ddl(const Dialect& dialect, const Table& table) {
    return dialect.index_ddl(table, claim_index(dialect, table));
}

std::string in_flight_index_ddl(const Dialect& dialect, const Table& table) {
    const std::string lease = dialect.quote(table.column(Role::locked_until));
    const char* suffix = table.ordered_by_key() ? "_key_in_flight" : "_in_flight";
    return dialect.index_ddl(
        table, index_on({dialect, table}, suffix, lease, lease + " IS NOT NULL"));
}

} // namespace rowq::detail::sql
