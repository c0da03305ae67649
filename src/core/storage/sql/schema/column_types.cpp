#include "core/storage/sql/schema/column_types.hpp"

#include "core/foundation/base/value_conversions.hpp"
#include "core/storage/sql/dialect.hpp"
#include "core/storage/sql/text.hpp"

#include <rowq/error.hpp>

#include <fmt/format.h>

#include <algorithm>
#include <limits>

namespace rowq::detail::sql {

namespace {

// Whether the first word of the column's type is one of `words`.
bool has_type_name(const CatalogColumn& column, std::initializer_list<std::string_view> words) {
    return std::ranges::count(
               words, lower(column.type.substr(0, column.type.find_first_of(" (")))) > 0 &&
           !column.type.ends_with("[]");
}

bool must_be_nullable(Role role) {
    return role == Role::locked_until || role == Role::locked_by || role == Role::processed_at ||
           role == Role::failed_at || role == Role::unique_key || role == Role::unique_slot;
}

// Checks the id column against its declared IdFormat. Returns whether that decides on its type.
bool check_id_format(
    const TableSpec& table, const CatalogColumn& id, bool is_binary,
    std::vector<std::string>& problems) {
    const auto report = [&](std::string_view fix) {
        problems.push_back(fmt::format("column \"{}\" is {}; {}", id.name, id.type, fix));
    };
    if (id.type.empty()) return false;
    if (is_binary && !table.has_binary_ids())
        report(fmt::format(
            "if it holds UUIDs, describe it as id = {{ column = \"{0}\", format = \"binary_uuid\" }} "
            "in TOML, or .id(\"{0}\", rowq::binary_uuid) in C++",
            id.name));
    else if (!is_binary && table.has_binary_ids())
        report("the id format binary_uuid needs binary(16), bytea or BLOB: for a UUID or text "
               "column, use the format uuid");
    else if (
        table.id_format() == uuid && !has_uuid_type(id) &&
        (!is_text(id) || declared_length(id).value_or(36) < 36))
        report("the id format uuid needs a UUID type or text of 36 characters: remove the format");
    return is_binary || table.has_binary_ids();
}

// Checks columns against lists of accepted types. SQLite has type affinities instead.
struct TypeCheck {
    const TableSpec& table;
    const Catalog& catalog;
    std::vector<std::string> problems = {}; // one message per failed check

    // Requires one of `types`, which `expected` describes. A type without a length matches any.
    void need(Role role, std::initializer_list<std::string_view> types, std::string_view expected) {
        const auto* column = find(role);
        if (column == nullptr) return;
        const bool is_binary = column->type == "bytea" || column->type.ends_with("binary(16)");
        if (role == Role::id && check_id_format(table, *column, is_binary, problems)) return;
        if (std::ranges::count(types, column->type) == 0 &&
            std::ranges::count(types, without_length(column->type)) == 0)
            add(role, "is " + column->type, expected);
    }
    void need_nullable(Role role) {
        if (const auto* column = find(role); column != nullptr && !column->nullable)
            add(role, "is declared NOT NULL", "a column that may be NULL");
    }
    // The checks that both servers share. preflight/role_checks.cpp reports a time column that is an
    // integer but not declared as one, or the reverse.
    void need_common(
        std::initializer_list<std::string_view> timestamps, std::string_view expected) {
        for (const auto& described : table.columns()) {
            const Role role = described.role;
            const auto* column = catalog.find(described.name);
            if (column == nullptr) continue;
            const std::string found = "is " + column->type;
            const bool integer = is_integer(*column);
            if (is_time(role) && !integer && !described.time.is_epoch)
                need(role, timestamps, expected);
            if (integer && described.format == TimeFormat::epoch_milliseconds)
                need(role, {"bigint", "bigint unsigned"}, "bigint to store epoch milliseconds");
            if ((role == Role::priority || role == Role::attempt) && !integer)
                add(role, found, "an integer type");
            if (role == Role::last_error && !is_text(*column)) add(role, found, "text");
            if (role == Role::locked_by && !is_text(*column) &&
                (!integer || max_counter(*column) < INT32_MAX))
                add(role, found, "text, integer or bigint");
            if (role == Role::order_by && !integer && !is_text(*column))
                need(role, timestamps, "an integer, time or text type");
            if (must_be_nullable(role)) need_nullable(role);
        }
    }
    void need_not_null(Role role) {
        if (const auto* column = find(role); column != nullptr && column->nullable)
            add(role, "may be NULL", "a column that is declared NOT NULL");
    }
    [[nodiscard]] const CatalogColumn* find(Role role) const {
        return table.has(role) ? catalog.find(table.column(role)) : nullptr;
    }
    void add(Role role, std::string_view found, std::string_view expected) {
        problems.push_back(fmt::format(
            "column \"{}\" {}; the role {} needs {}", table.column(role), found,
            table.find(role)->role_name(), expected));
    }
};

bool type_contains(const CatalogColumn& column, std::initializer_list<std::string_view> expected) {
    const std::string type = lower(column.type);
    for (const auto word : expected) {
        if (type.find(word) != std::string::npos) return true;
    }
    return false;
}

// True if the column's affinity stores text unchanged. Numeric affinities turn '007' into 7.
bool keeps_text(const CatalogColumn& column) {
    if (column.type.empty()) return true;
    if (type_contains(column, {"int"})) return false;
    return type_contains(column, {"char", "clob", "text", "blob"});
}

std::string affinity_problem(const CatalogColumn& column, Role role, std::string_view expected) {
    std::string text = "column \"" + column.name + "\" is declared ";
    text += column.type.empty() ? "without a type" : column.type;
    text += column.nullable ? "" : " NOT NULL";
    return text.append("; the role ").append(to_string(role)).append(" needs ").append(expected);
}

// Returns why the column cannot store this role's timestamps, or an empty string if it can.
std::string time_problem(const CatalogColumn& column, Role role) {
    if (!type_contains(column, {"text", "char", "datetime", "timestamp", "int"}))
        return affinity_problem(
            column, role, "a TEXT column with timestamps in UTC as 'YYYY-MM-DD HH:MM:SS.ffffff'");

    return {};
}

std::string type_problem(const CatalogColumn& column, Role role) {
    if (must_be_nullable(role) && !column.nullable)
        return affinity_problem(column, role, "a column that may be NULL");
    switch (role) {
    case Role::id:
        return type_contains(column, {"real", "floa", "doub"})
                   ? affinity_problem(column, role, "an INTEGER or TEXT column")
                   : "";
    case Role::priority:
    case Role::attempt:
        return type_contains(column, {"int"}) ? ""
                                              : affinity_problem(column, role, "an INTEGER column");
    case Role::due_at:
    case Role::locked_until:
    case Role::failed_at:
    case Role::started_at:
    case Role::created_at:
    case Role::processed_at: return time_problem(column, role);
    case Role::errors:
    case Role::payload:
    case Role::headers: // JSON has numeric affinity, which changes only a bare number's spelling
        return keeps_text(column) || type_contains(column, {"json"})
                   ? ""
                   : affinity_problem(column, role, "a TEXT column");
    case Role::last_error:
        return keeps_text(column) ? "" : affinity_problem(column, role, "a TEXT or BLOB column");
    case Role::status:
    case Role::locked_by:
    case Role::order_by:
    case Role::queue:
    case Role::partition_key:
    case Role::unique_key:
    case Role::unique_slot:
    case Role::kind:
    case Role::header_column:
    case Role::data: return {};
    }
    throw Error(ErrorCode::invalid_config, "internal error: unknown column role in a type check");
}

} // namespace

std::string without_length(std::string_view type) {
    const auto open = type.find('('), close = type.rfind(')');
    if (open == std::string_view::npos || close == std::string_view::npos) return std::string(type);
    return std::string(type.substr(0, open)).append(type.substr(close + 1));
}

std::optional<int> declared_length(const CatalogColumn& column) {
    const auto open = column.type.find('(');
    if (open == std::string::npos) return std::nullopt;
    const auto rest = std::string_view(column.type).substr(open + 1);
    return parse_number<int>(rest.substr(0, rest.find_first_of(",)")));
}

bool is_integer(const CatalogColumn& column) {
    return has_type_name(
        column, {"tinyint", "smallint", "mediumint", "int", "integer", "bigint", "int2", "int4",
                 "int8", "unsigned"});
}

bool is_text(const CatalogColumn& column) {
    return has_type_name(
        column, {"char", "character", "varchar", "nvarchar", "tinytext", "text", "mediumtext",
                 "longtext", "clob", "citext"});
}

bool holds_bytes(const CatalogColumn& column) {
    return type_contains(column, {"blob", "bytea", "binary"});
}

ValueKind value_kind(const CatalogColumn& column) {
    if (has_type_name(column, {"json", "jsonb"})) return ValueKind::json;
    if (has_type_name(column, {"boolean", "bool"}) || lower(column.type) == "tinyint(1)")
        return ValueKind::boolean;
    if (has_type_name(column, {"numeric", "decimal", "bigint"})) return ValueKind::number;
    if (column.type == "real") return ValueKind::float32; // SQLite's 64-bit type is "REAL"
    if (has_type_name(column, {"timestamp", "datetime"})) return ValueKind::time;
    if (has_type_name(column, {"date"})) return ValueKind::date;
    return lower(column.type) == "binary(16)" ? ValueKind::uuid_bytes : ValueKind::plain;
}

bool has_uuid_type(const CatalogColumn& column) {
    return has_type_name(column, {"uuid"}) || (is_text(column) && declared_length(column) == 36);
}

bool is_filled_by_database(const CatalogColumn& column) {
    const auto value = lower(column.default_value.value_or("null"));
    return column.computed || (value != "null" && !value.starts_with("null::"));
}

bool is_sequence(const CatalogColumn& column) {
    return column.default_value == "identity" ||
           column.default_value.value_or("").starts_with("nextval(");
}

std::vector<std::string> enum_labels(const CatalogColumn& column) {
    std::vector<std::string> labels;
    const std::string& type = column.type; // enum('a','it''s')
    if (!type.starts_with("enum(")) return labels;
    bool in_label = false;
    for (std::size_t i = 1; i < type.size(); ++i) {
        if (type[i] == '\'') in_label = !in_label;
        if (!in_label) continue;
        if (type[i] == '\'' && type[i - 1] != '\'')
            labels.emplace_back();
        else
            labels.back() += type[i];
    }
    return labels;
}

std::int32_t max_counter(const CatalogColumn& column) {
    const bool is_unsigned = lower(column.type).find("unsigned") != std::string::npos;
    if (has_type_name(column, {"tinyint"})) return is_unsigned ? 255 : 127;
    if (has_type_name(column, {"smallint", "mediumint"}))
        return std::numeric_limits<std::int16_t>::max();
    return std::numeric_limits<std::int32_t>::max();
}

std::vector<std::string> postgres_type_problems(const TableSpec& table, const Catalog& catalog) {
    TypeCheck check{table, catalog};
    check.need(
        Role::id,
        {"smallint", "integer", "bigint", "text", "character varying", "character", "uuid"},
        "an integer type, text or uuid");
    check.need_not_null(Role::id);
    check.need(Role::queue, {"text", "character varying", "character", "uuid"}, "text");
    check.need(
        Role::partition_key,
        {"text", "character varying", "character", "uuid", "smallint", "integer", "bigint"},
        "text, uuid or an integer type");
    check.need_common(
        {"timestamp with time zone", "timestamp without time zone"}, "timestamp with time zone");
    check.need(
        Role::headers, {"json", "jsonb", "text", "character varying"}, "json, jsonb or text");
    check.need(Role::errors, {"jsonb"}, "jsonb");
    check.need(
        Role::payload, {"json", "jsonb", "text", "character varying", "character", "bytea"},
        "json, jsonb, text or bytea");
    return check.problems;
}

std::vector<std::string> mysql_type_problems(const TableSpec& table, const Catalog& catalog) {
    TypeCheck check{table, catalog};
    for (const Role role : {Role::id, Role::partition_key})
        check.need(
            role,
            {"smallint", "int", "bigint", "smallint unsigned", "int unsigned", "bigint unsigned",
             "varchar", "char", "uuid"},
            "smallint, int, bigint or varchar");
    check.need_not_null(Role::id);
    check.need(Role::queue, {"varchar", "char"}, "varchar");
    check.need_common({"datetime", "timestamp"}, "datetime(6)");
    check.need(
        Role::headers, {"json", "text", "mediumtext", "longtext", "varchar"}, "json or text");
    check.need(Role::errors, {"json", "text", "mediumtext", "longtext"}, "json or longtext");
    check.need(
        Role::payload,
        {"json", "varchar", "char", "text", "mediumtext", "longtext", "blob", "mediumblob",
         "longblob", "varbinary"},
        "json, longtext or longblob");
    return check.problems;
}

std::vector<std::string> sqlite_type_problems(const TableSpec& table, const Catalog& catalog) {
    std::vector<std::string> problems;
    for (const auto& described : table.columns()) {
        const auto* column = catalog.find(described.name);
        if (column == nullptr) continue;
        // A column declared UUID can hold either text or bytes.
        const bool is_binary = type_contains(*column, {"blob", "binary"}) ||
                               (table.has_binary_ids() && type_contains(*column, {"uuid"}));
        if (described.role == Role::id && check_id_format(table, *column, is_binary, problems))
            continue;
        if (auto text = type_problem(*column, described.role); !text.empty())
            problems.push_back(std::move(text));
    }
    return problems;
}

std::vector<std::string> mysql_type_warnings(
    const Dialect& dialect, const TableSpec& table, const Catalog& catalog) {
    std::vector<std::string> texts;
    const auto* due = table.has(Role::due_at) ? catalog.find(table.column(Role::due_at)) : nullptr;
    if (due != nullptr && table.find(Role::due_at)->format == TimeFormat::timestamp &&
        due->type.find('(') == std::string::npos)
        texts.push_back(
            "column \"" + due->name +
            "\" holds whole seconds, and delays are rounded to them; "
            "append the column's DEFAULT, if any, and run: ALTER TABLE " +
            dialect.quote_table(table.name()) + " MODIFY " + dialect.quote(due->name) + " " +
            due->type + "(6)" + (due->nullable ? "" : " NOT NULL"));
    return texts;
}

// A nullable column without a default changes only the catalog, so this is quick on any table.
std::string add_kind_column_ddl(const Dialect& dialect, std::string_view table) {
    return "ALTER TABLE " + dialect.quote_table(table) + " ADD COLUMN kind varchar(255)";
}

} // namespace rowq::detail::sql
