// Opens and configures a PostgreSQL connection.
#pragma once

#include "core/storage/db/connect_hooks.hpp"
#include "core/storage/db/deadline.hpp"
#include "core/storage/db/host_selector.hpp"
#include "core/storage/db/postgres/handle.hpp"
#include "core/storage/db/postgres/url.hpp"

#include <libpq-fe.h>

#include <atomic>
#include <chrono>
#include <memory>
#include <string>

namespace rowq::detail::db {

class PgLockMonitor;

// State shared by all connections to one database. Must outlive them.
struct PgShared {
    PostgresUrl url;
    std::chrono::milliseconds statement_timeout{};
    PgLockMonitor* lock_monitor = nullptr;
    ConnectHooks hooks = {};
    ShutdownDeadline shutdown = {};
    HostSelector* selector = nullptr; // set if url.seeks_primary()
    // Behind a transaction pooler, each transaction may get a different server session. Statements
    // are then sent unnamed, and each run is a transaction that applies its own settings.
    std::atomic<PoolMode> pool_mode{url.pool_mode()};
    std::atomic<bool> has_citus{false}; // as the latest connection found it
    // The hash of the address that has answered when an earlier one of its host had not. It is tried first.
    std::atomic<std::size_t> answering_address{0};

    [[nodiscard]] bool commits_asynchronously() const noexcept { return !has_citus; }
    [[nodiscard]] bool pools_transactions() const noexcept {
        return pool_mode == PoolMode::transaction;
    }
};

// Connects to the selector's host or, without a selector, tries the URL's hosts in order. Each gets
// the URL's connect_timeout if it has one, otherwise an equal part of the remaining `timeout`. The same
// goes for the addresses of a host. Only the resolver limits DNS lookups. Throws `connect`.
//
// The connection is non-blocking, in pipeline mode, and uses UTC and READ COMMITTED. Behind a
// transaction pooler, these are set per transaction instead.
//
// Detects and stores `shared.pool_mode` if it is still unknown, and `shared.has_citus`.
[[nodiscard]] PgHandle connect_postgres(PgShared& shared, std::chrono::milliseconds timeout);
// Like the above, for a given route.
[[nodiscard]] PgHandle connect_postgres(
    PgShared& shared, std::chrono::milliseconds timeout, const HostRoute& route);

// Runs SQL during connection setup, before pipeline mode is entered.
struct SimpleQueryResult {
    enum class Kind { complete, statement_error, none };
    Kind kind = Kind::none;
    std::string value;   // the last row's first column
    std::string failure; // the server's error message, or why there was no response
};

// Runs one or more statements. Kind::none means that the connection is no longer usable.
[[nodiscard]] SimpleQueryResult run_simple_query(
    PGconn* connection, const std::string& text, Deadline deadline);

} // namespace rowq::detail::db
