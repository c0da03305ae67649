// The table that an Admin operates on.
#pragma once

#include "core/storage/db/database.hpp"
#include "core/storage/db/fork.hpp"
#include "core/storage/sql/schema/catalog.hpp"
#include "core/storage/sql/table_sql.hpp"
#include "features/workflow/push.hpp"

#include <rowq/admin.hpp>

#include <memory>

namespace rowq::detail::notify {
class Notifier;
}

namespace rowq::detail::admin {

// A table that has been checked against the database, for the duration of one call. Nothing is
// cached between calls, so a long-lived Admin follows schema changes.
struct Target {
    std::shared_ptr<db::Database> connection; // keeps `database` alive
    db::Database& database;
    const sql::Dialect& dialect;
    TableSpec table;
    sql::Catalog catalog; // columns and indexes
    Timestamp now;        // the database's time

    // The result refers to this object.
    [[nodiscard]] sql::TableSql table_sql() const { return {dialect, table, catalog}; }
};

// What an Admin keeps between calls. Thread safe.
class Source {
public:
    Source(Broker& broker, TableSpec table);
    Source(Broker& broker, const Description& table) : Source(broker, TableSpec(table)) {}

    // Throws `closed` if the broker is gone. Does not connect.
    [[nodiscard]] std::shared_ptr<db::Database> database() const;
    [[nodiscard]] const TableSpec& described() const noexcept { return table_; }
    [[nodiscard]] const workflow::PushEffectsByTable& push_effects() const noexcept {
        return push_effects_;
    }

    // A copy that uses another database, which the caller must keep alive.
    [[nodiscard]] Source through(const std::shared_ptr<db::Database>& other) const;

    // Reads the catalog and the time. Throws `schema` if the table is not as described.
    [[nodiscard]] Target open() const;

    // Makes the table's subscriptions poll. Call after making jobs due.
    void wake() const;

private:
    db::OwningProcess process_;
    std::weak_ptr<db::Database> database_;
    std::weak_ptr<notify::Notifier> notifier_;
    workflow::PushEffectsByTable push_effects_;
    TableSpec table_;
};

// See query::canonical_id().
[[nodiscard]] std::optional<Id> canonical_id(const Target& target, const Id& id);

// Checks a table description against the database before an administrative command uses it.
// Runs read-only calls. Gives up after 2 s, with an error that says so, if the table is locked.
[[nodiscard]] db::Results read_unless_locked(
    db::Database& database, std::span<const db::Call> calls);

// Returns the table's columns, or an empty catalog if the table does not exist.
[[nodiscard]] sql::Catalog read_columns(db::Database& database, const TableSpec& table);

[[nodiscard]] std::vector<sql::CatalogIndex> read_indexes(
    db::Database& database, const TableSpec& table);

// Returns the table's columns. Throws `schema` if the table does not exist.
sql::Catalog require_table(db::Database& database, const TableSpec& table);

// Returns the table's columns. Throws like checked_table().
[[nodiscard]] sql::Catalog checked_columns(db::Database& database, TableSpec table);

// Returns `table` adapted to the types of its columns. Throws the errors that a subscription would
// get for missing or unsuitable columns. `catalog` is the result of require_table().
[[nodiscard]] TableSpec checked_table(
    const sql::Dialect& dialect, TableSpec table, const sql::Catalog& catalog);

} // namespace rowq::detail::admin
