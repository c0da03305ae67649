#include "operations/admin/source.hpp"

#include "core/engine/claim/open_queue.hpp"
#include "core/engine/notify/notifier.hpp"
#include "core/engine/preflight/config_checks.hpp"
#include "core/foundation/base/value_conversions.hpp"
#include "core/storage/query/bind.hpp"
#include "features/control/registry.hpp"

#include <rowq/broker.hpp>

#include <fmt/format.h>

#include <array>
#include <utility>

namespace rowq::detail::admin {

Source::Source(Broker& broker, TableSpec table)
    : database_(database_of(broker)),
      notifier_(notifier_of(broker)),
      push_effects_(workflow::push_effects_of(Access::core(broker))),
      table_(std::move(table)) {}

std::shared_ptr<db::Database> Source::database() const {
    process_.check("admin");
    if (auto database = database_.lock()) return database;
    throw Error(ErrorCode::closed, "the Admin's broker was destroyed: keep it alive for longer");
}

Source Source::through(const std::shared_ptr<db::Database>& other) const {
    Source copy = *this;
    copy.database_ = other;
    return copy;
}

Target Source::open() const try {
    const auto connection = database();
    const auto& dialect = sql::dialect_for(connection->kind());
    auto catalog = require_table(*connection, table_);
    auto table =
        checked_table(dialect, preflight::with_registered_key(*connection, table_), catalog);
    catalog.indexes = read_indexes(*connection, table);
    auto now = connection->timeline().wall_time();
    if (const auto clock = dialect.server_clock())
        now = as_timestamp(query::fetch(*connection, *clock, {}).at(0, 0)).value();
    return {connection, *connection, dialect, std::move(table), std::move(catalog), now};
} catch (const Error& error) {
    throw error.at(table_.name(), "");
}

void Source::wake() const {
    wake_process(table_.name(), "");
    if (const auto notifier = notifier_.lock()) notifier->schedule(table_.name(), "");
}

std::optional<Id> canonical_id(const Target& target, const Id& id) {
    return query::canonical_id(target.table_sql(), id);
}

namespace {

db::Result read_catalog_rows(
    db::Database& database, const TableSpec& table, const sql::Statement& statement) try {
    return std::move(read_unless_locked(database, std::array{query::bind(statement, {})}).front());
} catch (const Error& error) {
    throw error.at(table.name(), "");
}

void check_described_columns(
    const sql::Dialect& dialect, const TableSpec& table, const sql::Catalog& catalog) try {
    const std::string queue;
    const SubscriptionOptions options;
    const preflight::Request request{
        .table = table, .queue = queue, .options = options, .lease = table.lease()};
    preflight::throw_errors(preflight::check_columns(request, dialect, catalog));
} catch (const Error& error) {
    throw error.at(table.name(), "");
}

} // namespace

db::Results read_unless_locked(db::Database& database, std::span<const db::Call> calls) try {
    return database.read(calls, {.lock = std::chrono::seconds(2)});
} catch (const Error& error) {
    if (error.cause() != ErrorCause::lock_not_available) throw;
    throw Error(
        error.code(),
        "another session has locked the table, for example for a migration: "
        "try again later, or find the session with \"rowq doctor\"",
        error.details());
}

sql::Catalog read_columns(db::Database& database, const TableSpec& table) {
    const auto& dialect = sql::dialect_for(database.kind());
    const auto rows = read_catalog_rows(database, table, dialect.catalog_columns(table));
    return sql::read_catalog(rows.values, rows.columns, {}, 0);
}

std::vector<sql::CatalogIndex> read_indexes(db::Database& database, const TableSpec& table) {
    const auto& dialect = sql::dialect_for(database.kind());
    const auto rows = read_catalog_rows(database, table, dialect.catalog_indexes(table));
    return sql::read_catalog({}, 0, rows.values, rows.columns, &table).indexes;
}

sql::Catalog require_table(db::Database& database, const TableSpec& table) {
    auto catalog = read_columns(database, table);
    if (!catalog.columns.empty()) return catalog;
    const auto text = fmt::format("there is no table {} in {}", table.name(), database.name());
    throw Error(ErrorCode::schema, text).at(table.name(), "");
}

sql::Catalog checked_columns(db::Database& database, TableSpec table) {
    auto catalog = require_table(database, table);
    table.match_columns(catalog);
    check_described_columns(sql::dialect_for(database.kind()), table, catalog);
    return catalog;
}

TableSpec checked_table(const sql::Dialect& dialect, TableSpec table, const sql::Catalog& catalog) {
    table.match_columns(catalog);
    // A subscription's custom fetch may take the payload from another table.
    if (table.has(Role::payload) && catalog.find(table.column(Role::payload)) == nullptr)
        table.use_custom_fetch();
    check_described_columns(dialect, table, catalog);
    claim::apply_time_precision(dialect, catalog, table);
    return table;
}

} // namespace rowq::detail::admin
