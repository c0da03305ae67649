#include "preflight/bucket_checks.hpp"

#include "sql/buckets.hpp"

#include <fmt/format.h>

namespace rowq::detail::preflight {

namespace {

bool replaces_statements(const CustomSql& custom) {
    return !(custom.claim + custom.fetch + custom.ack + custom.drop + custom.retry +
             custom.retry_after + custom.dead_letter + custom.renew)
                .empty();
}

} // namespace

Findings check_bucket_options(const Request& request, db::Kind kind) {
    const auto& options = request.options;
    const Table& table = request.table;
    if (!table.bucketed()) return {};
    if (kind != db::Kind::postgres)
        return {
            {ErrorCode::invalid_config, "a bucket column needs PostgreSQL",
             "leave it out of the description"}};
    Findings findings;
    const auto refuse_if = [&](bool used, std::string_view feature, std::string_view reason,
                               std::string_view hint) {
        if (!used) return;
        findings.push_back(
            {ErrorCode::invalid_config,
             fmt::format("{} cannot be used on a table with buckets, because {}", feature, reason),
             std::string(hint)});
    };
    const std::string_view undistributed = "use a table that is not distributed";
    refuse_if(
        table.strategy() == ClaimStrategy::row_lock, "the row-lock strategy",
        "Citus loses row locks when it moves a shard", "use the lease strategy");
    refuse_if(
        table.strategy() == ClaimStrategy::advisory, "the advisory strategy",
        "Citus takes advisory locks on its own connections to the data nodes",
        "use the lease strategy");
    refuse_if(
        table.fifo() || options.ordered_by_key, "ordered delivery (fifo or ordered_by_key)",
        "Citus cannot run the claims that lock a FIFO group",
        "use partition keys, which run in order within one broker, or a table that is not "
        "distributed");
    refuse_if(
        options.fair, "fair", "the buckets take turns instead of the keys", "use a limit per key");
    refuse_if(
        table.isolation() > Isolation::read_committed, "an isolation level above read_committed",
        "Citus has no snapshot across nodes", "declare read_committed");
    refuse_if(
        replaces_statements(options.custom), "custom SQL other than where",
        "it cannot name a job's bucket", undistributed);
    refuse_if(
        !options.dead_letter.empty() && !table.moves_dead_letters_to_queue(), "a dead-letter table",
        "the move would span shards", "use the dead state or a dead-letter queue");
    refuse_if(
        table.writes_running(), "a running status",
        "the search for expired leases would span shards",
        "leave the running value out; the lease shows that a job is running");
    return findings;
}

Findings check_bucket_columns(const Table& table, const sql::Catalog& catalog) {
    if (!table.bucketed()) return {};
    Findings findings;
    const auto* bucket = catalog.find(table.column(Role::bucket));
    if (bucket != nullptr && !sql::is_bucket_column(bucket))
        findings.push_back(
            {ErrorCode::schema,
             fmt::format("column \"{}\" is not defined as a bucket column", bucket->name),
             "copy its definition from \"rowq init --distributed --print\""});
    const auto* key = table.keyed() ? catalog.find(table.column(Role::partition_key)) : nullptr;
    if (key != nullptr && key->type != "text")
        findings.push_back(
            {ErrorCode::schema,
             fmt::format(
                 "the partition key \"{}\" of a table with buckets is {}", key->name, key->type),
             "change its type to text"});
    return findings;
}

} // namespace rowq::detail::preflight
