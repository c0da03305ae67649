// Implements <rowq/standard_table.hpp> with the steps of `rowq init`.
#include "admin/init.hpp"

#include <rowq/broker.hpp>
#include <rowq/standard_table.hpp>

namespace rowq {

namespace {

// The table description itself rejects the other combinations that are invalid.
detail::sql::InitOptions to_init_options(const StandardTableOptions& options) {
    const auto require = [&](bool condition, const char* rule) {
        if (!condition) throw Error(ErrorCode::invalid_config, rule).at(options.name, "");
    };
    require(
        options.lock_key.empty() || options.claim == ClaimStrategy::advisory,
        "only the advisory strategy has a lock key: set claim to ClaimStrategy::advisory");
    require(
        !options.distributed || (options.claim == ClaimStrategy::lease && !options.fifo_order &&
                                 !options.trigger && !options.unique_keys),
        "a distributed table needs the lease strategy, and can have no fifo_order, trigger or unique_keys");
    return {
        .table = options.name,
        .strategy = options.claim,
        .lock_key = options.lock_key,
        .notify_trigger = options.trigger,
        .keep_done = options.keep_done,
        .fifo_order = options.fifo_order,
        .partition_key = options.partition_key,
        .bucket = options.distributed,
        .distributed = options.distributed,
        .unique_keys = options.unique_keys};
}

} // namespace

Table<void> standard_table(const StandardTableOptions& options) {
    return detail::Access::make<Table<void>>(
        detail::sql::init_description(to_init_options(options)));
}

Table<void> create_standard_table(
    Broker& broker, const StandardTableOptions& options, std::chrono::milliseconds lock_timeout) {
    const auto wanted = to_init_options(options);
    static_cast<void>(detail::sql::init_description(wanted)); // validates before connecting
    const auto database = detail::database_of(broker).lock();
    if (options.distributed && database->kind() != detail::db::Kind::postgres)
        throw Error(ErrorCode::invalid_config, "a distributed table needs PostgreSQL with Citus")
            .at(options.name, "");
    // Even DDL that changes nothing needs privileges, and on PostgreSQL it blocks writers.
    const bool is_new = !detail::admin::is_initialized(*database, wanted, lock_timeout) &&
                        detail::admin::init(*database, wanted, lock_timeout);
    const auto result = detail::admin::finish_init(*database, wanted, is_new, lock_timeout);
    const auto observer = detail::observer_of(broker).lock();
    if (observer && !result.warning.empty())
        observer->on({.kind = Event::Kind::warning, .table = options.name, .text = result.warning});
    return detail::Access::make<Table<void>>(detail::sql::init_description(result.existing));
}

} // namespace rowq
