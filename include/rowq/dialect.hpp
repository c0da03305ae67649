// Support for PostgreSQL-compatible servers.
#pragma once

#include <rowq/detail/api.hpp>

#include <string>

namespace rowq {

/// Describes how a server such as CockroachDB or YugabyteDB differs from PostgreSQL. Pass a
/// subclass to BrokerOptions::dialect(). Its methods are called concurrently.
class ROWQ_API PostgresDialect {
public:
    virtual ~PostgresDialect() = default;

    /// Rewrites a PostgreSQL statement for this server, keeping its parameter numbers and result
    /// columns. Called when a session first uses a statement, including session setup statements.
    /// Default: returns `text` unchanged.
    [[nodiscard]] virtual std::string statement(std::string text) const { return text; }

    /// Whether pg_try_advisory_lock() and related functions really lock. If not, rowq rejects the
    /// advisory strategy and FIFO groups. Default: true.
    [[nodiscard]] virtual bool has_advisory_locks() const { return true; }

    /// Whether LISTEN and NOTIFY work. If not, rowq polls for jobs from other processes. Default:
    /// true.
    [[nodiscard]] virtual bool has_notifications() const { return true; }
};

} // namespace rowq
