#include "operations/admin/init.hpp"

#include "core/engine/preflight/registration.hpp"
#include "core/engine/preflight/rules.hpp"
#include "core/engine/preflight/topology.hpp"
#include "core/storage/db/sqlite/url.hpp"
#include "core/storage/query/bind.hpp"
#include "core/storage/sql/postgres/citus.hpp"
#include "core/storage/sql/schema/recommended_indexes.hpp"
#include "features/control/installation.hpp"
#include "features/control/registry.hpp"
#include "features/control/schema.hpp"
#include "operations/admin/doctor/doctor.hpp"
#include "operations/admin/source.hpp"
#include "operations/admin/table_upgrade.hpp"
#include "operations/sql/create_table.hpp"

#include <rowq/broker.hpp>
#include <rowq/error.hpp>
#include <rowq/internal/database.hpp>
#include <rowq/internal/table_setup.hpp>
#include <rowq/internal/text.hpp>

#include <fmt/format.h>

#include <algorithm>
#include <array>

namespace rowq::detail::admin {

namespace {

void require_key_column(const sql::Catalog& catalog, std::string_view table, Ordering order) {
    const auto* key = catalog.find("partition_key");
    if (!orders_by_key(order) || (key != nullptr && !key->nullable)) return;
    throw Error(
        ErrorCode::schema,
        "order by key needs a partition_key column that is NOT NULL: alter the table first, or create another")
        .at(table, "");
}

// MySQL refuses a user whose grants name single tables, even if the schema exists. If it does not, the
// creation of the table says so.
void create_named_schema(control::Schema& schema) try {
    if (const auto create = schema.statements().create_named_schema()) schema.write(*create);
} catch (const Error& error) {
    if (!schema.statements().is_mysql() || error.cause() != ErrorCause::permission_denied) throw;
}

// A worker would refuse these settings, but only after they have been registered.
void check_distributed_schema(
    db::Database& database, const sql::ControlSql& control, const TableSpec& table,
    bool has_trigger) {
    if (database.kind() != db::Kind::postgres || !database.server().has_citus) return;
    const auto select = sql::select_distributed_schema(control.postgres_schema_name());
    if (query::fetch(database, select, {}).rows() == 0) return;
    const std::string queue;
    const SubscriptionOptions defaults;
    const preflight::Request worker{
        .table = table, .queue = queue, .options = defaults, .lease = {}};
    preflight::throw_errors(preflight::check_topology(
        {.citus = preflight::CitusTable{.in_distributed_schema = true}},
        preflight::traits_of(worker, database.kind())));
    if (has_trigger)
        throw Error(
            ErrorCode::invalid_config,
            "a distributed schema of Citus can have no trigger, and its workers poll: leave the trigger out");
}

// Verifies the columns, because IF NOT EXISTS also accepts an existing table with another schema.
// Returns the options that match the table.
sql::InitOptions check_created(db::Database& database, const sql::InitOptions& options) {
    const TableSpec table(sql::init_description(options));
    const auto catalog = read_columns(database, table);
    const auto has = [&](std::string_view name) { return catalog.find(name) != nullptr; };
    auto existing = sql::with_existing_columns(options, catalog);
    std::string difference;
    for (const auto& column : table.columns()) {
        if (!has(column.name) && !column.may_be_missing &&
            std::ranges::count(existing.omitted_roles, column.role) == 0)
            difference = fmt::format("it has no column {}", column.name);
    }
    if (options.binary_payload && !existing.binary_payload)
        throw Error(
            ErrorCode::schema,
            fmt::format(
                "{} already exists with a payload column of text: choose another table name, or "
                "convert the column as docs/guides/kinds.md#binary-payloads shows",
                options.table));
    if (options.strategy != ClaimStrategy::lease && has("locked_until"))
        difference = "it has a locked_until column, which selects the lease strategy";
    for (const auto& part : table.lock_key()) {
        if (part.is_column && !has(part.text))
            throw Error(
                ErrorCode::schema,
                fmt::format(
                    "{} has no column {} for the lock key; the table was created or already "
                    "existed, so try again with a key that uses its columns",
                    options.table, part.text));
    }
    if (!difference.empty())
        throw Error(
            ErrorCode::schema,
            fmt::format(
                "{0} already exists with a different schema: {1}; choose another table name, or "
                "describe it with \"rowq adopt {2}\"",
                options.table, difference, shell_operand(options.table)));
    return existing;
}

} // namespace

bool init(
    db::Database& database, const sql::InitOptions& options,
    std::chrono::milliseconds lock_timeout) {
    const auto& dialect = sql::dialect_for(database.kind());
    control::Schema schema(database, options.table, lock_timeout);
    const auto catalog = schema.job_table_catalog();
    const auto adapted = sql::with_existing_columns(options, catalog);
    const TableSpec table = sql::indexed_init_table(dialect, adapted);
    if (!catalog.columns.empty()) require_key_column(catalog, options.table, options.ordering());
    check_distributed_schema(
        database, schema.statements(), TableSpec(sql::init_description(options)),
        options.notify_trigger);
    if (catalog.columns.empty()) create_named_schema(schema);
    control::prepare_for_creation(schema, table);
    if (!catalog.columns.empty()) check_created(database, options); // before adding any index
    for (const auto& statement : sql::init_ddl(database.kind(), adapted)) schema.write(statement);
    TableUpgrade upgrade(database, options, lock_timeout);
    if (adapted.exists)
        upgrade.add_indexes();
    else
        upgrade.adapt_to_cluster();
    return catalog.columns.empty();
}

bool is_initialized(
    db::Database& database, const sql::InitOptions& options,
    std::chrono::milliseconds lock_timeout) {
    const auto& dialect = sql::dialect_for(database.kind());
    control::Schema schema(database, options.table, lock_timeout);
    const auto catalog = schema.job_table_catalog();
    if (catalog.columns.empty()) return false;
    const TableSpec table =
        sql::indexed_init_table(dialect, sql::with_existing_columns(options, catalog));
    const auto registered = schema.look_up_registration().registration;
    return registered ==
               preflight::registration_of(preflight::with_registered_key(table, registered)) &&
           sql::index_advice(dialect, table, catalog).empty();
}

// Control tables are optional, so a user who may create only the job table gets a warning. That is
// not enough for FIFO order, which the CLI learns from the registration.
InitResult finish_init(
    db::Database& database, const sql::InitOptions& options, bool is_new,
    std::chrono::milliseconds lock_timeout) {
    InitResult result{.existing = check_created(database, options)};
    try {
        control::Schema schema(database, options.table, lock_timeout);
        control::migrate(schema);
        TableSpec table(sql::init_description(options));
        const bool chooses_key =
            options.strategy == ClaimStrategy::advisory && options.lock_key.empty();
        if (chooses_key) table.set_lock_key(control::default_lock_key(schema, is_new));
        try {
            control::register_table(schema, table);
        } catch (const Error& error) {
            // A concurrent call may have registered the other default key.
            if (!chooses_key || error.code() != ErrorCode::invalid_config) throw;
            control::register_table(schema, TableSpec(sql::init_description(options)));
        }
    } catch (const Error& error) {
        if (error.cause() != ErrorCause::permission_denied || has_groups(options.ordering())) throw;
        result.warning = fmt::format(
            "cannot register the table, so give all workers the same settings: {}", error.what());
    }
    return result;
}

sql::InitOptions upgrade_table(
    db::Database& database, const sql::InitOptions& options,
    std::chrono::milliseconds lock_timeout) {
    TableUpgrade upgrade(database, options, lock_timeout);
    upgrade.add_columns();
    upgrade.add_indexes();
    upgrade.adapt_to_cluster();
    return check_created(database, options);
}

} // namespace rowq::detail::admin

// The public functions that create and register tables.
namespace rowq {

namespace {

// The table description itself rejects the other combinations that are invalid.
detail::sql::InitOptions to_init_options(const StandardTableOptions& options) {
    const Ordering order = options.order.value_or(Ordering::none);
    const auto require = [&](bool condition, const char* rule) {
        if (!condition) throw Error(ErrorCode::invalid_config, rule).at(options.name, "");
    };
    require(
        options.lock_key.empty() || options.claim == ClaimStrategy::advisory,
        "only the advisory strategy has a lock key: set claim to ClaimStrategy::advisory");
    require(
        options.claim != ClaimStrategy::advisory || !orders_by_key(order),
        "the advisory strategy keeps no order: choose leases or row locks");
    return {
        .table = options.name,
        .strategy = options.claim,
        .lock_key = options.lock_key,
        .notify_trigger = options.trigger,
        .done_jobs = options.done_jobs,
        .binary_payload = options.binary_payload,
        .order = options.order,
        .key_index = options.key_index};
}

Table<void> table_of(const detail::sql::InitOptions& options) {
    return detail::Access::make<Table<void>>(detail::sql::init_description(options));
}

void warn_about_table(Broker& broker, std::string_view table, std::string_view text) {
    if (const auto observer = detail::observer_of(broker).lock())
        observer->on({.type = BrokerEvent::Type::warning, .table = table, .text = text});
}

// New tables get the database's default privileges, which may open them to everyone.
void warn_about_setup(Broker& broker, const std::string& table) {
    const detail::admin::Source source(broker, detail::sql::init_description({.table = table}));
    for (const auto& finding : detail::admin::setup_findings(source)) {
        std::string text = finding.message;
        for (const auto& [name, value] : finding.evidence)
            text += fmt::format("; {}: {}", name, value);
        warn_about_table(broker, table, text + "; fix: " + finding.fix);
    }
}

// The broker owns the database, and outlives the call that uses the result.
detail::control::Schema control_schema(
    Broker& broker, std::string_view table,
    std::chrono::milliseconds lock_timeout = default_lock_timeout) {
    return {*detail::database_of(broker).lock(), table, lock_timeout};
}

// PostgreSQL replicates the rows of a new table, but not its definition.
void refuse_published_tables(detail::control::Schema schema, bool with_job_table) {
    const auto query = schema.statements().select_replication_problem(with_job_table);
    if (query.empty()) return;
    if (const auto found = schema.read(query); found.rows() > 0)
        throw Error(
            ErrorCode::invalid_config, as_text(found.at(0, 0)).value_or(""),
            {.cause = ErrorCause::replication});
}

// Returns the options that describe the table as it is.
detail::sql::InitOptions set_up_table(Broker& broker, const StandardTableOptions& options) {
    const auto lock_timeout = options.lock_timeout;
    const auto wanted = to_init_options(options);
    static_cast<void>(detail::sql::init_description(wanted)); // validates before connecting
    const auto database = detail::database_of(broker).lock();
    if (!options.allow_replication)
        refuse_published_tables(control_schema(broker, options.name, lock_timeout), true);
    // Even DDL that changes nothing needs privileges, and on PostgreSQL it blocks writers.
    const bool is_new =
        (options.upgrade || !detail::admin::is_initialized(*database, wanted, lock_timeout)) &&
        detail::admin::init(*database, wanted, lock_timeout);
    const auto result = detail::admin::finish_init(*database, wanted, is_new, lock_timeout);
    if (!result.warning.empty()) warn_about_table(broker, options.name, result.warning);
    warn_about_setup(broker, options.name);
    if (is_new || !(options.upgrade || options.key_index)) return result.existing;
    if (options.upgrade)
        detail::admin::TableUpgrade(*database, wanted, lock_timeout).add_triggers();
    return detail::admin::upgrade_table(*database, wanted, lock_timeout);
}

} // namespace

Table<void> standard_table(const StandardTableOptions& options) {
    return table_of(to_init_options(options));
}

Table<void> create_standard_table(Broker& broker, const StandardTableOptions& options) {
    return table_of(set_up_table(broker, options));
}

StandardTableSql standard_table_sql(Broker& broker, const StandardTableOptions& options) {
    const auto wanted = to_init_options(options);
    const auto schema = control_schema(broker, options.name);
    const auto& control = schema.statements();
    const auto settings = detail::preflight::registration_of(
        detail::TableSpec(detail::sql::init_description(wanted)));
    StandardTableSql sql{
        detail::control::migration_sql(schema),
        detail::sql::init_ddl(control.kind(), wanted),
        {control.write_registration(settings, false)}};
    if (const auto create = control.create_named_schema())
        sql.control_tables.insert(sql.control_tables.begin(), *create);
    sql.control_tables.push_back(control.delete_registration_if_dropped());
    std::ranges::move(
        control.delete_workflows_if_dropped(), std::back_inserter(sql.control_tables));
    if (options.claim == ClaimStrategy::advisory && options.lock_key.empty())
        sql.control_tables.push_back(control.insert_own_lock_key_if_new());
    if (!options.allow_replication)
        sql.replication_check = control.select_replication_problem(true);
    return sql;
}

std::optional<Table<void>> open_standard_table(
    Broker& broker, const std::string& name, const std::string& lock_key) {
    detail::sql::InitOptions options{.table = name, .strategy = ClaimStrategy::row_lock};
    const auto catalog = detail::admin::read_columns(
        *detail::database_of(broker).lock(),
        detail::TableSpec(detail::sql::init_description(options)));
    if (catalog.columns.empty()) return std::nullopt;
    if (catalog.find("retry_after") == nullptr && catalog.find("attempt") == nullptr)
        throw Error(
            ErrorCode::schema,
            fmt::format(
                "{0} was not created by \"rowq init\": it has no column \"retry_after\"; "
                "pass --config with a file that describes it, which \"rowq adopt {1}\" prints",
                name, shell_operand(name)));
    const bool has_lease = catalog.find("locked_until") != nullptr;
    auto schema = control_schema(broker, name);
    const auto registered = schema.look_up_registration().registration;
    // If the table has lost its lease column, other commands still work and a broker refuses it.
    const auto strategy = registered ? std::optional(registered->claim) : std::nullopt;
    if (registered && strategy && (has_lease || strategy != ClaimStrategy::lease)) {
        options.strategy = *strategy;
        options.lock_key = registered->lock_key;
        options.order = registered->order;
    } else if (has_lease) {
        options.strategy = ClaimStrategy::lease;
    }
    if (!lock_key.empty() && options.strategy == ClaimStrategy::lease)
        throw Error(
            ErrorCode::invalid_config,
            fmt::format(
                "{} uses the lease strategy, which has no lock key; leave the key out, or {}", name,
                registered ? fmt::format(
                                 "stop the table's workers and run \"{}\"",
                                 detail::preflight::replace_command(
                                     name, {ClaimStrategy::advisory, lock_key}))
                           : "create the table with rowq init --claim advisory"));
    if (!lock_key.empty()) {
        options.strategy = ClaimStrategy::advisory;
        options.lock_key = lock_key;
        options.order.reset();
    }
    return table_of(detail::sql::with_existing_columns(options, catalog));
}

DatabaseInfo database_info(std::string_view url) {
    using detail::db::Kind;
    const auto database = detail::db::open_database(url, {});
    DatabaseInfo info{
        database->kind() == Kind::postgres ? DatabaseInfo::Driver::postgres
                                           : DatabaseInfo::Driver::mysql,
        database->name()};
#if ROWQ_WITH_SQLITE
    if (database->kind() == Kind::sqlite) {
        const auto parsed = detail::db::parse_sqlite_url(url);
        info.driver = DatabaseInfo::Driver::sqlite;
        info.file = parsed.path;
        info.read_only = parsed.mode == detail::db::SqliteMode::read_only;
    }
#endif
    return info;
}

std::vector<std::vector<Value>> run_sql(Broker& broker, const std::string& statement) {
    const detail::db::Query query(statement);
    const auto results =
        detail::database_of(broker).lock()->write(std::array{detail::db::Call{&query, {}}});
    std::vector<std::vector<Value>> rows;
    for (std::size_t i = 0; i < results.back().rows(); ++i) {
        const auto row = results.back().row(i);
        rows.emplace_back(row.begin(), row.end());
    }
    return rows;
}

MigrateResult migrate(Broker& broker, const MigrateOptions& options) {
    auto schema = control_schema(broker, options.table, options.lock_timeout);
    if (!options.allow_replication) refuse_published_tables(schema, false);
    auto result = detail::control::migrate(schema);
    warn_about_setup(broker, options.table);
    return result;
}

std::vector<std::string> migration_sql(Broker& broker, const MigrateOptions& options) {
    return detail::control::migration_sql(control_schema(broker, options.table));
}

UninstallResult uninstall(Broker& broker, const UninstallOptions& options) {
    auto schema = control_schema(broker, options.table, options.lock_timeout);
    return detail::control::uninstall(schema, options);
}

void register_table(Broker& broker, const AnyTable& table, const RegisterOptions& options) {
    auto schema = control_schema(broker, table.name());
    detail::control::register_table(
        schema, detail::TableSpec(detail::Access::description(table)), options);
}

void register_table(
    Broker& broker, std::string_view table, const Registration& settings,
    const RegisterOptions& options) {
    auto schema = control_schema(broker, table);
    StandardTableOptions like{
        std::string(table), settings.claim, settings.lock_key, settings.order};
    if (const auto catalog = schema.job_table_catalog(); detail::is_standard_table(catalog))
        detail::admin::require_key_column(catalog, table, like.order.value_or(Ordering::none));
    // Replacing a registration requires that the table's workers have been stopped.
    if (like.claim == ClaimStrategy::advisory && like.lock_key.empty())
        like.lock_key = detail::control::default_lock_key(schema, options.replace);
    register_table(broker, standard_table(like), options);
}

std::size_t control_table_count() noexcept { return detail::sql::control_tables.size(); }

std::string to_string(const Registration& settings) { return detail::preflight::summary(settings); }

bool unregister_table(Broker& broker, std::string_view table) {
    auto schema = control_schema(broker, table);
    return detail::control::unregister_table(schema);
}

std::optional<Registration> find_registration(Broker& broker, std::string_view table) {
    auto schema = control_schema(broker, table);
    return detail::control::find_registration(schema);
}

} // namespace rowq
