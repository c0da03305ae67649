#include "core/storage/sql/schema/recommended_indexes.hpp"

#include "core/storage/sql/claims/custom_sql.hpp"
#include "core/storage/sql/table_sql.hpp"

#include <rowq/internal/text.hpp>

#include <algorithm>
#include <utility>

namespace rowq::detail::sql {

namespace {

// Whether a `where` is simple enough to be the predicate of an index, which must be immutable.
bool is_indexable(const Dialect& dialect, std::string_view condition) {
    const auto tokens = fragment_tokens(dialect, condition);
    return !tokens.empty() && std::ranges::none_of(tokens, [](std::string_view token) {
        const auto word = lower(token);
        return word == "(" || word == "or" || word.starts_with("current_") ||
               word.starts_with("localtime");
    });
}

// An index on the queue columns and `order`, with the status and, if it cannot be partial, the
// other columns that tell pending jobs from the rest.
// Indexes with different definitions get different names, so that one can be added beside another.
IndexParts index_on(
    const TableSql& t, std::string suffix, const std::string& order, std::string predicate) {
    std::vector<std::string> columns;
    for (const auto& name : t.table.indexed_queue_columns())
        columns.push_back(t.dialect.quote(name));
    const auto markers = t.table.finish_markers();
    if (!markers.empty()) suffix += t.table.scans_fifo_groups() ? "_all_pending" : "_pending";
    const auto add = [&](const std::string& column) {
        if (std::ranges::count(columns, column) == 0 && order.find(column) == std::string::npos)
            columns.insert(columns.end() - (t.table.scans_fifo_groups() ? 1 : 0), column);
    };
    if (t.has(Role::status) && predicate != t.status_is(Status::pending))
        columns.insert(columns.begin(), t.column(Role::status));
    if (!t.dialect.index_features().partial) {
        for (const Role marker : markers) add(t.column(marker));
        for (const auto& name : columns_fixed_by_filter(t.dialect, t.table))
            add(t.dialect.quote(name));
    }
    columns.push_back(order);
    return {std::move(suffix), "(" + joined(columns, ", ") + ")", std::move(predicate)};
}

IndexParts in_flight_index(const Dialect& dialect, const TableSpec& table) {
    const std::string lease = dialect.quote(table.column(Role::locked_until));
    std::string suffix = table.ordered_by_key() ? "_key_in_flight" : "_in_flight";
    if (table.dead_head_blocks()) suffix += "_strict";
    std::string leased = lease + " IS NOT NULL";
    if (table.keeps_locked_at())
        leased += " AND " + dialect.quote(table.column(Role::processed_at)) + " IS NULL";
    return index_on({dialect, table}, suffix, lease, leased);
}

// The index that finds the jobs of any one status.
IndexParts status_index(const Dialect& dialect, const TableSpec& table) {
    if (!needs_status_predicate(dialect, table)) return claim_index(dialect, table);
    const TableSql t{dialect, table};
    return index_on(t, table.ordered_by_key() ? "_key_status" : "_status", t.claim_order(), "");
}

} // namespace

std::vector<IndexAdvice> index_advice(
    const Dialect& dialect, const TableSpec& table, const Catalog& catalog) {
    std::vector<IndexAdvice> missing;
    const auto claims = choose_claim_index(dialect, table, catalog);
    if (claims.index == nullptr)
        missing.push_back(
            {"no index serves the claim order, so claims slow down as the backlog grows",
             claim_index_ddl(dialect, table)});
    else if (!claims.skips_finished)
        missing.push_back(
            {"claims scan finished rows in index \"" + claims.index->name +
                 "\" and slow down as these accumulate",
             claim_index_ddl(dialect, table)});
    else if (table.writes_running() && !choose_lease_index(dialect, table, catalog).skips_finished)
        missing.push_back(
            {"no index finds the running jobs, so the search for expired leases reads the whole table",
             dialect.index_ddl(table, status_index(dialect, table))});
    else if (
        table.dead_head_blocks() && table.has(Status::dead) &&
        !choose_status_index(dialect, table, catalog).skips_finished)
        missing.push_back(
            {"no index finds the dead jobs of a FIFO group, so claims read finished rows",
             dialect.index_ddl(table, status_index(dialect, table))});
    if (auto advice = table.fair() ? key_index_advice(dialect, table, catalog) : std::nullopt)
        missing.push_back(std::move(*advice));
    if (table.writes_running() || !table.fifo() || table.strategy() != ClaimStrategy::lease)
        return missing;
    const auto leases = choose_lease_index(dialect, table, catalog);
    // A search of all FIFO groups uses a correlated subquery, in which MySQL cannot scan an index
    // range.
    const bool reads_whole_group = table.all_fifo_groups() && !dialect.index_features().partial;
    if (leases.index == nullptr || (reads_whole_group && !leases.skips_finished))
        missing.push_back(
            {"no index finds the running job of a FIFO group, so large groups slow claims",
             in_flight_index_ddl(dialect, table)});
    return missing;
}

std::optional<IndexAdvice> key_index_advice(
    const Dialect& dialect, const TableSpec& table, const Catalog& catalog) {
    const TableSpec by_key = table.with_key_access(KeyAccess::null_key); // needs the complete index
    const auto [index, skips_finished] = choose_claim_index(dialect, by_key, catalog);
    if (index != nullptr && skips_finished) return {};
    const std::string hint =
        is_standard_table(catalog)
            ? " (\"rowq init --table " + shell_word(table.name()) + " --with key-index\" builds it)"
            : "";
    return IndexAdvice{
        "no index finds the pending jobs of one partition key and those without a key, so claims "
        "slow down as the table grows" +
            hint,
        claim_index_ddl(dialect, by_key)};
}

IndexParts claim_index(const Dialect& dialect, const TableSpec& table) {
    const TableSql t{dialect, table};
    std::vector<std::string> terms;
    if (!table.has(Role::status)) {
        for (const Role marker : table.finish_markers())
            terms.push_back(t.column(marker) + " IS NULL");
        if (is_indexable(dialect, table.condition()))
            terms.push_back(custom_condition(dialect, table.condition()));
    }
    std::string suffix = table.ordered_by_key() || table.reads_by_key() ? "_by_key" : "_claim";
    if (table.strict_order())
        suffix += table.fifo_order() == FifoOrder::strict ? "_strict" : "_skip_dead";
    if (table.sorts_by_priority() && table.descends(Role::priority)) suffix += "_desc";
    if (needs_status_predicate(dialect, table)) {
        terms.push_back(t.status_is(Status::pending));
        suffix += "_" + std::to_string(table.values(Status::pending).size());
    }
    return index_on(t, std::move(suffix), t.claim_order(), joined(terms, " AND "));
}

std::string claim_index_ddl(const Dialect& dialect, const TableSpec& table) {
    return dialect.index_ddl(table, claim_index(dialect, table));
}

std::string in_flight_index_ddl(const Dialect& dialect, const TableSpec& table) {
    return dialect.index_ddl(table, in_flight_index(dialect, table));
}

std::optional<std::string> keyed_jobs_index_ddl(
    const Dialect& dialect, const TableSpec& table, const Catalog& catalog) {
    if (!table.keyed() || table.fifo() || table.fair() || !dialect.index_features().partial)
        return std::nullopt;
    const TableSpec by_key = table.with_key_access(KeyAccess::each_key);
    if (choose_claim_index(dialect, by_key, catalog).index != nullptr) return std::nullopt;
    auto index = claim_index(dialect, by_key);
    index.suffix = "_keyed";
    if (!index.predicate.empty()) index.predicate += " AND ";
    index.predicate += dialect.quote(table.column(Role::partition_key)) + " IS NOT NULL";
    return dialect.index_ddl(table, index);
}

std::string dead_index_ddl(const Dialect& dialect, const TableSpec& table) {
    const TableSql t{dialect, table};
    const std::string queue = t.has(Role::queue) ? t.column(Role::queue) + ", " : "";
    return dialect.index_ddl(
        table, {"_dead", "(" + queue + t.id + ")", t.column(Role::failed_at) + " IS NOT NULL"});
}

std::vector<IndexParts> required_indexes(const Dialect& dialect, const TableSpec& table) {
    std::vector<IndexParts> indexes{claim_index(dialect, table)};
    if (needs_status_predicate(dialect, table)) indexes.push_back(status_index(dialect, table));
    if (table.fifo() && table.strategy() == ClaimStrategy::lease && !table.writes_running())
        indexes.push_back(in_flight_index(dialect, table));
    if (table.fair())
        indexes.push_back(claim_index(dialect, table.with_key_access(KeyAccess::each_key)));
    return indexes;
}

std::vector<std::string> required_indexes_ddl(const Dialect& dialect, const TableSpec& table) {
    std::vector<std::string> statements;
    for (const auto& index : required_indexes(dialect, table))
        statements.push_back(dialect.index_ddl(table, index));
    return statements;
}

} // namespace rowq::detail::sql
