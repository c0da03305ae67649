#include "core/engine/preflight/rules.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>

namespace rowq::detail::preflight {

namespace trait { namespace {

template <ClaimStrategy strategy>
bool claims_by(const Request& r) {
    return r.table.strategy() == strategy;
}
template <auto... statements>
bool customizes(const Request& r) {
    return (!(r.options.custom.*statements).empty() || ...);
}
FifoOrder order_of(const Request& r) { return fifo_order_of(r.table.ordering()); }
bool is_ordered(const Request& r) { return has_groups(r.table.ordering()); }

constexpr Trait lease{"the lease strategy", claims_by<ClaimStrategy::lease>};
constexpr Trait row_lock{"the row-lock strategy", claims_by<ClaimStrategy::row_lock>};
constexpr Trait advisory{"the advisory strategy", claims_by<ClaimStrategy::advisory>};

constexpr Trait queues{"a queue column", [](auto& r) { return r.table.has(Role::queue); }};
constexpr Trait keys{"a partition key column", [](auto& r) { return r.table.keyed(); }};
constexpr Trait null_queue{"null_queue", [](auto& r) { return !r.table.null_queue().empty(); }};
constexpr Trait row_json{"row_json", [](auto& r) { return r.table.row_json(); }};
constexpr Trait done_state{"a done state", [](auto& r) { return r.table.keeps_done_jobs(); }};
constexpr Trait dead_state{"a dead state", [](auto& r) { return r.table.has_dead_state(); }};

constexpr Trait ordering{"order across processes", is_ordered};
constexpr Trait fifo{"order by queue", [](auto& r) { return r.table.fifo(); }};
constexpr Trait by_key{"order by key", [](auto& r) { return orders_by_key(r.table.ordering()); }};
constexpr Trait every_queue{"all_queues", [](auto& r) { return r.table.all_fifo_groups(); }};
constexpr Trait fair{"fair", [](auto& r) { return r.options.fair; }};
constexpr Trait weights{"a key's weight", [](auto& r) { return !r.options.weights.empty(); }};
constexpr Trait strict{"strict order", [](auto& r) { return order_of(r) != FifoOrder::relaxed; }};
constexpr Trait dead_head_blocks{
    "the order key or queue", [](auto& r) { return order_of(r) == FifoOrder::strict; }};
constexpr Trait by_due_time{
    "order_by on the due_at column", [](auto& r) { return r.table.declares_order_by_due_time(); }};
constexpr Trait ordered_row_locks{"ordered delivery with row locks", [](auto& r) {
                                      return is_ordered(r) && row_lock.is_used_by(r);
                                  }};

constexpr Trait isolation{"an isolation level other than read_committed", [](auto& r) {
                              return r.table.isolation() &&
                                     r.table.isolation() != Isolation::read_committed;
                          }};
constexpr Trait serializable{"the isolation level serializable", [](auto& r) {
                                 return r.table.isolation() == Isolation::serializable;
                             }};

constexpr Trait batches{"a batch handler", [](auto& r) { return r.batches; }};
constexpr Trait batch_size{"batch", [](auto& r) { return r.options.batch.has_value(); }};
constexpr Trait batch_wait{"batch_wait", [](auto& r) { return r.options.batch_wait.count() > 0; }};
constexpr Trait batch_tx{"a batch handler's Tx", [](auto& r) { return r.batches && r.writes; }};
constexpr Trait leased_tx{
    "a handler's Tx with leases", [](auto& r) { return r.writes && lease.is_used_by(r); }};

constexpr Trait attempts{"max_attempts", [](auto& r) { return r.table.attempt_limits().any(); }};
constexpr Trait moves_dead{"dead_letter", [](auto& r) { return !r.options.dead_letter.empty(); }};
constexpr Trait jobs_can_die{"a dead state or a dead letter destination", [](auto& r) {
                                 return dead_state.is_used_by(r) || moves_dead.is_used_by(r);
                             }};
constexpr Trait dies_undecoded{"on_decode_error(dead_letter())", [](auto& r) {
                                   return r.options.on_decode_error == dead_letter();
                               }};
constexpr Trait keep_done{"keep_done", [](auto& r) { return r.options.keep_done.has_value(); }};
constexpr Trait keep_dead{"keep_dead", [](auto& r) { return r.options.keep_dead.has_value(); }};
constexpr Trait retention{
    "keep_done or keep_dead", [](auto& r) { return r.options.keep_done || r.options.keep_dead; }};

constexpr Trait custom_where{"a custom where", customizes<&CustomSql::where>};
constexpr Trait custom_claim{"a custom claim query", customizes<&CustomSql::claim>};
constexpr Trait custom_fetch{"a custom fetch query", customizes<&CustomSql::fetch>};
constexpr Trait custom_lock{"a custom lock statement", customizes<&CustomSql::lock>};
constexpr Trait custom_renew{"a custom renew statement", customizes<&CustomSql::renew>};

constexpr std::string_view use_leases = "use the lease strategy";
constexpr std::string_view use_filter = "use where and order_by instead";
constexpr std::string_view add_key = "describe a column as partition_key";
constexpr std::string_view take_batches = "make the handler take std::span<const T>";
constexpr std::string_view add_dead_state =
    "describe a failed_at column or a dead status, or set dead_letter";

using enum Rule::Kind;
constexpr auto all_rules = std::to_array<Rule>({
    {by_key, needs, keys, "", add_key},
    {fair, needs, keys, "", add_key},
    {fifo, needs, queues, "", "describe the queue column"},
    {every_queue, needs, fifo, "", "set the order to queue, queue-skip-dead or queue-relaxed"},
    {null_queue, needs, queues, "", "describe the queue column"},
    {batch_size, needs, batches, "", take_batches},
    {batch_wait, needs, batches, "", take_batches},
    {attempts, needs, jobs_can_die, "", add_dead_state},
    {dies_undecoded, needs, jobs_can_die, "", add_dead_state},
    {keep_done, needs, done_state, "", "describe a processed_at or status column"},
    {keep_dead, needs, dead_state, "", "describe a failed_at column or a dead status"},
    {custom_lock, needs, advisory, "", "give the table a lock_key"},
    {custom_renew, needs, lease, "", "describe a locked_until column"},

    {fair, excludes, fifo, "turns would change the queue's order", "use order by key"},
    {weights, excludes, by_key, "an ordered key runs one job at a time", "remove the weights"},
    {ordering, excludes, advisory, "a lock key does not order its jobs",
     "use leases or row locks, or add the column to the lock key to run its jobs one at a time"},
    {ordered_row_locks, excludes, isolation, "a claim must see exactly the latest commits",
     "declare read_committed, or use the lease strategy", server},
    {strict, excludes, by_due_time, "that column changes with each retry",
     "set order_by to a sequence or creation time column, or leave it out"},
    {null_queue, excludes, ordering, "a FIFO group is locked by its name",
     "give every job a queue"},
    {custom_claim, excludes, ordering, "only the head of a FIFO group may run", use_filter},
    {custom_claim, excludes, fair, "both choose the jobs", use_filter},
    {row_json, excludes, custom_fetch, "both replace the payload",
     "describe the query's payload column instead"},
    {batch_tx, excludes, advisory,
     "each lock has its own connection, so the transaction could commit after losing some",
     "use the lease or row-lock strategy, or a handler for single jobs", server},
    // InnoDB's ack sees the renewed row. PostgreSQL's fails, as the row changed after its snapshot.
    {leased_tx, excludes, isolation, "lease renewals conflict with that transaction",
     "declare read_committed, or use the row-lock strategy", postgres},
    {retention, excludes, custom_where, "it does not tell whose finished jobs to delete",
     "move the condition to the table's where"},
    {keep_dead, excludes, moves_dead, "dead letters may have workers of their own",
     "delete them with \"rowq delete --queue NAME\", or subscribe to that queue"},
    {keep_dead, excludes, dead_head_blocks, "a FIFO group would continue without its dead job",
     "use the order key-skip-dead or queue-skip-dead"},

    {advisory, excludes, transaction_pooler, "advisory locks need a dedicated session",
     "connect directly to the server, use session pooling and add pool_mode=session to the connection URL, or use the row-lock or lease strategy"},

    {row_lock, excludes, distributed_schema, "Citus loses row locks when it moves a schema",
     use_leases},
    {advisory, excludes, distributed_schema, "Citus takes the locks on connections of its own",
     use_leases},
    {fifo, excludes, distributed_schema, "Citus cannot send its claims to another node",
     "order by key, and give all jobs of the queue the same key"},
    {ordered_table, excludes, data_node,
     "each node draws ids from its own range, so jobs would not run in the order of their pushes",
     "connect to the coordinator"},

    // With several writers, a trait is safe if any two operations that must exclude each other
    // change the same row, because certification then rejects one of them. A lock is not enough.
    {row_lock, excludes, several_writers, "each node has its own row locks", use_leases},
    {advisory, excludes, several_writers, "each node has its own advisory locks", use_leases},
    {ordering, excludes, several_writers,
     "two nodes can start different jobs of a FIFO group at once",
     "use the lease strategy without that order"},
    {serializable, excludes, several_writers, "reads do not conflict across nodes",
     "use a lower level"},
    {unique_follow, excludes, several_writers,
     "another node can start the existing job before the push commits",
     "use the policy replace or keep"},
});

}} // namespace trait

std::span<const Rule> rules() noexcept { return trait::all_rules; }

Trait trait_of(ClaimStrategy strategy) noexcept {
    if (strategy == ClaimStrategy::lease) return trait::lease;
    return strategy == ClaimStrategy::row_lock ? trait::row_lock : trait::advisory;
}

Traits traits_of(const Request& request, db::Kind kind) {
    Traits used;
    if (kind != db::Kind::sqlite) used.push_back(trait::server);
    if (kind == db::Kind::postgres) used.push_back(trait::postgres);
    for (const Rule& rule : rules()) {
        for (const Trait& one : {rule.trait, rule.other}) {
            if (one.is_used_by != nullptr && one.is_used_by(request)) used.push_back(one);
        }
    }
    return used;
}

Findings check_rules(const Traits& traits) {
    const auto has = [&](const Trait& one) { return std::ranges::count(traits, one) > 0; };
    Findings findings;
    for (const auto& [subject, kind, other, reason, hint, only_on] : rules()) {
        const bool excludes = kind == Rule::Kind::excludes;
        if (!has(subject) || has(other) != excludes || (!only_on.name.empty() && !has(only_on)))
            continue;
        auto message = fmt::format(
            "{} {} {}", subject.name, excludes ? "cannot be combined with" : "needs", other.name);
        if (!only_on.name.empty()) message.append(" on ").append(only_on.name);
        if (!reason.empty()) message.append(", because ").append(reason);
        findings.push_back({ErrorCode::invalid_config, std::move(message), std::string(hint)});
    }
    return findings;
}

} // namespace rowq::detail::preflight
