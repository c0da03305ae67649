#include "core/engine/preflight/role_checks.hpp"

#include "core/foundation/base/value_conversions.hpp"
#include "core/storage/query/bind.hpp"
#include "core/storage/sql/claims/custom_sql.hpp"
#include "core/storage/sql/schema/column_contents.hpp"
#include "core/storage/sql/schema/column_types.hpp"
#include "core/storage/sql/text.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

namespace rowq::detail::preflight {

namespace {

// Returns how to correct a status value that the column cannot store, or an empty string.
std::string status_value_hint(const sql::CatalogColumn& column, const Value& value) {
    const auto* text = std::get_if<std::string>(&value);
    if (const auto labels = sql::enum_labels(column); !labels.empty()) {
        if (text != nullptr && std::ranges::count(labels, *text) > 0) return {};
        return fmt::format("use one of \"{}\"", fmt::join(labels, "\", \""));
    }
    if (sql::is_integer(column)) return text == nullptr ? "" : "use an integer, without quotes";
    if (sql::lower(column.type) == "boolean") return text == nullptr ? "" : "use true or false";
    if (column.type.empty()) return {};
    if (!sql::is_text(column))
        return "choose a text, enum, integer or boolean column as the status";
    if (text == nullptr) return "use a string";
    const auto characters = std::ranges::count_if(*text, [](char c) { return (c & 0xC0) != 0x80; });
    const auto length = sql::declared_length(column);
    return length && characters > *length ? "use a shorter value" : "";
}

std::vector<std::pair<Status, Value>> described_statuses(const TableSpec& table) {
    std::vector<std::pair<Status, Value>> all;
    for (const auto status : all_statuses) {
        for (auto& value : table.values(status)) all.emplace_back(status, std::move(value));
    }
    return all;
}

void check_status(const TableSpec& table, const sql::CatalogColumn& column, Findings& findings) {
    for (const auto& [status, value] : described_statuses(table)) {
        const auto hint = status_value_hint(column, value);
        if (hint.empty()) continue;
        findings.push_back(
            {ErrorCode::schema,
             fmt::format(
                 "column \"{}\" is {} and cannot store {}, the value of the status {}", column.name,
                 column.type, sql::constant(value), to_string(status)),
             hint});
    }
}

void check_status_default(
    const TableSpec& table, const sql::CatalogColumn& column, Findings& findings) {
    const auto is_default = [&](const auto& status) {
        const auto* text = std::get_if<std::string>(&status.second);
        return text != nullptr &&
               column.default_value.value_or("").find(*text) != std::string::npos;
    };
    if (!sql::is_text(column) || !column.default_value ||
        std::ranges::any_of(described_statuses(table), is_default))
        return;
    findings.push_back(
        {ErrorCode::schema,
         fmt::format(
             "column \"{}\" defaults to {}, which is not a described status, so such rows never run",
             column.name, *column.default_value),
         "check the value of pending", Severity::warning});
}

// Whether jobs sort by a column of whole seconds, so that many tie and are sorted by their id.
bool order_has_many_ties(const TableSpec& table, const sql::Catalog& catalog) {
    const auto* column = catalog.find(table.column(table.order_role()));
    const auto type = column == nullptr ? "" : sql::lower(column->type);
    return type == "datetime" || type == "timestamp" || type.starts_with("timestamp(0)");
}

void check_attempt(const TableSpec& table, const sql::CatalogColumn& column, Findings& findings) {
    if (table.first_attempt() == 1 &&
        (column.default_value == "0" || column.default_value == "'0'"))
        findings.push_back(
            {ErrorCode::schema,
             fmt::format(
                 "column \"{}\" starts at 0, but the description counts attempts from 1",
                 column.name),
             fmt::format(
                 "describe it as attempt = {{ column = \"{0}\", from = 0 }} in TOML, or .attempt(\"{0}\", rowq::from_zero) in C++",
                 column.name)});
    const int max_attempts = table.attempt_limits().highest();
    const int limit = sql::max_counter(column) - table.first_attempt();
    if (max_attempts > limit && sql::max_counter(column) < INT32_MAX)
        findings.push_back(
            {ErrorCode::schema,
             fmt::format(
                 "column \"{}\" is {} and cannot count {} attempts", column.name, column.type,
                 max_attempts),
             fmt::format("set max_attempts to {} or less", limit)});
}

void check_time_format(
    const TableColumn& described, const sql::CatalogColumn& column, Findings& findings) {
    if (described.time.is_epoch == sql::is_integer(column)) return;
    const auto message = fmt::format(
        "column \"{}\" is {}, but the role {} is described as {}", column.name, column.type,
        described.role_name(), described.time.is_epoch ? "an epoch integer" : "a timestamp");
    const auto hint =
        described.time.is_epoch
            ? "remove the epoch format from its description"
            : fmt::format(
                  "if it counts from 1970, write {{ column = \"{0}\", format = \"epoch_seconds\" }} in TOML or rowq::epoch_seconds(\"{0}\") in C++ (or epoch_milliseconds)",
                  column.name);
    findings.push_back({ErrorCode::schema, message, hint});
}

// SQLite's columns have no precision, but its time functions drop the fraction unless asked for it.
bool has_sqlite_default_in_seconds(const sql::CatalogColumn& column) {
    const auto value = sql::lower(column.default_value.value_or(""));
    const auto has = [&](std::string_view word) { return value.find(word) != std::string::npos; };
    return !has("%f") && !has("subsec") &&
           (has("current_timestamp") || has("datetime") || has("unixepoch") || has("strftime"));
}

// Old servers lack some catalog tables, and callers can do without any of these results.
std::vector<std::string> read_optional_texts(
    db::Database& database, const sql::Statement& statement) try {
    std::vector<std::string> texts;
    const auto result = query::fetch(database, statement, {});
    for (const auto& value : result.values) texts.push_back(as_text(value).value_or(""));
    return texts;
} catch (const Error& error) {
    if (error.cause() != ErrorCause::permission_denied && error.code() != ErrorCode::schema) throw;
    return {};
}

// Ignores case, as the column's collation may.
void check_status_constraint(db::Database& database, const TableSpec& table, Findings& findings) {
    const auto& column = table.column(Role::status);
    const auto allowed = sql::values_allowed_by(check_constraints(database, table), column);
    for (const auto& [status, value] : described_statuses(table)) {
        const auto* text = std::get_if<std::string>(&value);
        if (allowed.empty() || text == nullptr ||
            std::ranges::count(allowed, sql::lower(*text), sql::lower) > 0)
            continue;
        findings.push_back(
            {ErrorCode::schema,
             fmt::format(
                 "a CHECK constraint on column \"{}\" forbids '{}', the value of the status {}",
                 column, *text, to_string(status)),
             fmt::format("use one of \"{}\"", fmt::join(allowed, "\", \""))});
    }
}

// The database would refuse to count the attempt after the bound, so a failing job would never die.
void check_attempt_constraint(
    db::Database& database, const TableSpec& table, const sql::Catalog& catalog,
    Findings& findings) {
    if (!table.attempt_limits().any() || is_standard_table(catalog)) return;
    const auto& column = table.column(Role::attempt);
    const auto bound = attempt_bound(check_constraints(database, table), catalog, column);
    if (!bound || !bound->highest) return;
    // A claim that counts stores the number of the next attempt, even for the last.
    const int limit = *bound->highest - (table.claims_count_attempts() ? table.first_attempt() : 0);
    if (table.attempt_limits().highest() <= limit) return;
    findings.push_back(
        {ErrorCode::schema,
         fmt::format(
             "a CHECK constraint keeps column \"{}\" from counting {} attempts, so a failing job would never die",
             column, table.attempt_limits().highest()),
         fmt::format(
             "set max_attempts to {} or less{}", limit,
             bound->column.empty()
                 ? ""
                 : fmt::format(
                       ", and if a row may have less in \"{}\", leave attempt out of the description",
                       bound->column))});
}

// Such a table cannot have the role attempt if its rows' limits differ, and without that role a worker
// has no limit by default.
void check_limit_in_rows(
    db::Database& database, const TableSpec& table, const sql::Catalog& catalog,
    Findings& findings) {
    constexpr std::string_view limit_column = "max_attempts";
    if (table.attempt_limits().any() || catalog.find(limit_column) == nullptr) return;
    const auto checks = check_constraints(database, table);
    for (const auto& column : catalog.columns) {
        const auto bound = attempt_bound(checks, catalog, column.name);
        if (!bound || bound->column != limit_column) continue;
        return findings.push_back(
            {ErrorCode::invalid_config,
             "the table limits attempts in column \"max_attempts\", which rowq does not read, so a failing job would never die",
             fmt::format(
                 "give the worker a limit, as with --max-attempts {}",
                 bound->highest.value_or(default_max_attempts))});
    }
}

// The database compares the values, because the column's type and collation decide what is equal.
void check_statuses_occur(db::Database& database, const TableSpec& table, Findings& findings) {
    constexpr int rows = 1'000;
    const auto matches = read_optional_texts(
        database, sql::select_status_matches({sql::dialect_for(database.kind()), table}, rows));
    if (matches != std::vector<std::string>{"0"}) return;
    const auto& column = table.column(Role::status);
    const auto seen = sql::joined(sample_values(database, table, column, rows), ", ");
    findings.push_back(
        {ErrorCode::schema,
         fmt::format(
             "none of the oldest and newest rows has a described status, so they never run: column \"{}\" holds {}",
             column, seen.empty() ? "NULL" : printable(shortened(seen, 200))),
         "check the values of status", Severity::warning});
}

// Present times have 10 digits as seconds and 13 as milliseconds. Values that are too large only
// cause a warning: one bad row would stay in the table and keep every worker from starting.
void check_epoch_unit(
    db::Database& database, const TableSpec& table, const TableColumn& column, Findings& findings) {
    const bool in_seconds = column.format == TimeFormat::epoch_seconds;
    const auto values = sample_values(database, table, column.name, 10);
    const auto has_other_unit = [&](const std::string& value) {
        return value.size() == (in_seconds ? 13U : 10U);
    };
    if (values.empty() || !std::ranges::all_of(values, has_other_unit)) return;
    const char* const unit = in_seconds ? "milliseconds" : "seconds";
    findings.push_back(
        {ErrorCode::schema,
         fmt::format(
             "column \"{}\" holds values such as {}, which look like {} since 1970", column.name,
             values.front(), unit),
         fmt::format("change its format to epoch_{}", unit),
         in_seconds ? Severity::warning : Severity::error});
}

} // namespace

Findings check_role_options(const TableSpec& table, const sql::Catalog& catalog) {
    Findings findings;
    for (const auto& described : table.columns()) {
        const auto* column = catalog.find(described.name);
        if (column == nullptr) continue;
        if (described.role == Role::status) check_status(table, *column, findings);
        if (described.role == Role::attempt) check_attempt(table, *column, findings);
        if (is_time(described.role)) check_time_format(described, *column, findings);
    }
    if (!table.has(Role::unique_slot) && catalog.find("unique_slot") != nullptr &&
        !is_standard_table(catalog))
        findings.push_back(
            {ErrorCode::invalid_config,
             "the description omits the table's unique keys, so two jobs of a key could run at once",
             "add unique_key to the description"});
    return findings;
}

Findings role_warnings(const TableSpec& table, const sql::Catalog& catalog) {
    Findings findings;
    const auto* id = catalog.find(table.column(Role::id));
    const bool ordered = has_groups(table.ordering()) || table.declares_order();
    if (ordered && table.order_role() == Role::id && id != nullptr && !sql::is_integer(*id))
        findings.push_back(
            {ErrorCode::schema,
             fmt::format(
                 "jobs are ordered by their id, column \"{}\" ({}), so with random ids such as UUIDs they run in random order",
                 id->name, id->type),
             "set order_by to a sequence or time column, and add one if the table has none",
             Severity::warning});
    if (table.fifo() && id != nullptr && !sql::is_integer(*id) &&
        order_has_many_ties(table, catalog))
        findings.push_back(
            {ErrorCode::schema,
             fmt::format(
                 "jobs with the same second in column \"{}\" are ordered by their id, which may differ from the order of insertion",
                 table.column(table.order_role())),
             "set order_by to a sequence column, or use ascending ids", Severity::warning});
    if (table.attempt_limits().any() && !table.has(Role::attempt))
        findings.push_back(
            {ErrorCode::invalid_config,
             "the table has no attempt column, so each process counts max_attempts in memory, "
             "starts again after a restart and cannot count crashes",
             "describe an attempt column for an exact limit", Severity::warning});
    if (auto warning = check_lease_length(table)) findings.push_back(std::move(*warning));
    if (const auto* status =
            table.has(Role::status) ? catalog.find(table.column(Role::status)) : nullptr)
        check_status_default(table, *status, findings);
    return findings;
}

std::optional<Finding> check_not_view(const std::string& name, const sql::Catalog& catalog) {
    if (catalog.kind != sql::TableKind::view) return std::nullopt;
    return Finding{
        ErrorCode::schema,
        name + " is a view, and no constraint shows that each of its ids stands for one row",
        "describe the table behind this view, with the view's condition as its where"};
}

std::optional<Finding> check_unique_id(const sql::TableSql& t) {
    const auto& id = t.table.column(Role::id);
    if (auto error = check_not_view(t.table.name(), t.catalog)) return error;
    if (t.find(Role::id) == nullptr || t.catalog.ids_may_repeat || t.catalog.is_unique({id}))
        return std::nullopt;
    const auto message = fmt::format(
        "no unique constraint covers the id column \"{}\" alone, so finishing one job could "
        "change another row with the same id",
        id);
    auto ddl = t.dialect.index_ddl(t.table, {"_unique_id", "(" + t.id + ")", ""});
    ddl.insert(ddl.find("INDEX"), "UNIQUE ");
    // An index of that name is one whose creation failed, and must not be taken for a success.
    constexpr std::string_view if_missing = "IF NOT EXISTS ";
    if (const auto at = ddl.find(if_missing); at != std::string::npos)
        ddl.erase(at, if_missing.size());
    return Finding{
        ErrorCode::schema, message, "describe a unique column as the id, or add: " + ddl};
}

// A lease's token tells two claims apart, and otherwise the job's incarnation does.
std::optional<Finding> check_id_reuse(const sql::TableSql& t, db::Kind kind) {
    const bool leased = t.uses(ClaimStrategy::lease);
    if ((!leased && !t.needs_incarnation()) || t.table.has_binary_ids() ||
        sql::has_uuid_type(*t.find(Role::id)))
        return std::nullopt;
    const Role role = leased ? Role::locked_until : Role::created_at;
    std::string when;
    if (const auto* column = t.find(role)) {
        const auto& time = t.table.time(role);
        const bool whole_seconds =
            time.step >= std::chrono::seconds(1) ||
            (!time.is_epoch && t.dialect.time_precision(*column) == 0) ||
            (kind == db::Kind::sqlite && has_sqlite_default_in_seconds(*column));
        if (!whole_seconds) return std::nullopt;
        when = fmt::format(" within the second in which it was {}", leased ? "claimed" : "created");
    }
    return Finding{
        ErrorCode::schema,
        fmt::format(
            "if a running job is deleted and a new job reuses its id{}, as after a TRUNCATE, "
            "the table cannot tell them apart, and the new job gets the outcome of the old one",
            when),
        fmt::format(
            "stop the workers before you restart the ids, or describe a {} column with fractional "
            "seconds",
            leased ? "lease" : "created_at"),
        Severity::notice};
}

std::optional<Finding> check_lease_length(const TableSpec& table) {
    const auto* column = table.find(Role::locked_until);
    const auto declared = table.declared_lease().value_or(std::chrono::seconds(30));
    if (column == nullptr || !column->is_lease_start || declared == table.lease())
        return std::nullopt;
    return Finding{
        ErrorCode::invalid_config,
        fmt::format(
            "the subscription's lease of {} ms differs from the {} ms of the table's description, "
            "and column \"{}\" stores only when a lease began, so workers with the shorter lease "
            "may take over jobs that are still running",
            table.lease().count(), declared.count(), column->name),
        "set the length on locked_at instead, for all consumers of this table", Severity::warning};
}

std::optional<Finding> check_filter(const sql::Dialect& dialect, const TableSpec& table) {
    if (!table.writes_running()) return std::nullopt;
    const auto tokens = sql::fragment_tokens(dialect, table.condition());
    for (const Role role :
         {Role::status, Role::attempt, Role::locked_until, Role::locked_by, Role::started_at}) {
        if (!table.has(role)) continue;
        const auto& name = table.column(role);
        const auto is_column = [&](std::string_view token) {
            return sql::lower(token) == sql::lower(name) || token == dialect.quote(name);
        };
        if (std::ranges::any_of(tokens, is_column))
            return Finding{
                ErrorCode::invalid_config,
                fmt::format(
                    "the where condition uses column \"{}\", which each claim changes, so a crashed "
                    "job could stay running forever",
                    name),
                "remove it from the condition; status and max_attempts already select the jobs"};
    }
    return std::nullopt;
}

sql::Catalog read_catalog(db::Database& database, const TableSpec& table) {
    const auto& dialect = sql::dialect_for(database.kind());
    const auto read = [&](const sql::Statement& statement) {
        return query::fetch(database, statement, {});
    };
    const auto columns = read(dialect.catalog_columns(table));
    if (columns.rows() == 0) return {};
    const auto indexes = read(dialect.catalog_indexes(table));
    auto catalog =
        sql::read_catalog(columns.values, columns.columns, indexes.values, indexes.columns, &table);
    const auto keys = read(dialect.catalog_unique_keys(table));
    for (std::size_t i = 0; i < keys.rows(); ++i) {
        if (i == 0 || keys.at(i, 0) != keys.at(i - 1, 0)) catalog.unique_keys.emplace_back();
        catalog.unique_keys.back().push_back(as_text(keys.at(i, 1)).value_or(""));
    }
    const auto kind_query = dialect.catalog_kind(table);
    for (const auto& value : (kind_query ? read(*kind_query) : db::Result{}).values) {
        using enum sql::TableKind;
        const auto kind = as_text(value);
        catalog.kind = kind == "view" ? view : kind == "parent" ? parent : partitioned;
    }
    catalog.ids_may_repeat = dialect.checks_ids() && catalog.kind != sql::TableKind::plain &&
                             catalog.kind != sql::TableKind::view &&
                             !catalog.is_unique({table.column(Role::id)});
    return catalog;
}

Findings check_content(
    db::Database& database, const TableSpec& table, const sql::Catalog& catalog) {
    Findings findings;
    for (const auto& column : table.columns()) {
        if (column.time.is_epoch) check_epoch_unit(database, table, column, findings);
        if (column.role == Role::status && sql::is_text(*catalog.find(column.name)))
            check_status_constraint(database, table, findings);
        if (column.role == Role::attempt)
            check_attempt_constraint(database, table, catalog, findings);
    }
    if (table.has_dead_state() && !table.has(Role::attempt))
        check_limit_in_rows(database, table, catalog, findings);
    if (findings.empty() && table.has(Role::status))
        check_statuses_occur(database, table, findings);
    return findings;
}

std::vector<std::string> sample_values(
    db::Database& database, const TableSpec& table, std::string_view column, int rows) {
    return read_optional_texts(
        database, sql::select_sample(sql::dialect_for(database.kind()), table, column, rows));
}

std::optional<AttemptBound> attempt_bound(
    const std::string& checks, const sql::Catalog& catalog, std::string_view attempt_column) {
    const auto checked = sql::bound_checked_by(checks, attempt_column);
    if (!checked) return std::nullopt;
    AttemptBound bound{parse_number<int>(checked->limit), {}};
    for (const auto& column : catalog.columns) {
        if (sql::lower(column.name) == checked->limit)
            bound = {parse_number<int>(column.default_value.value_or("")), column.name};
    }
    if (!bound.highest && bound.column.empty()) return std::nullopt;
    if (bound.highest && !checked->is_inclusive) --*bound.highest;
    return bound;
}

std::string check_constraints(db::Database& database, const TableSpec& table) {
    return sql::joined(
        read_optional_texts(database, sql::select_check_constraints(database.kind(), table)), ", ");
}

} // namespace rowq::detail::preflight
