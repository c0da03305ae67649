#include "operations/sql/table_survey.hpp"

#include "core/foundation/base/value_conversions.hpp"
#include "core/storage/sql/claims/custom_sql.hpp"
#include "core/storage/sql/claims/predicates.hpp"
#include "core/storage/sql/schema/column_types.hpp"
#include "core/storage/sql/states/job_view.hpp"

#include <algorithm>
#include <array>
#include <utility>

namespace rowq::detail::sql {

namespace {

const char* settlement_parameter_name(Parameter parameter) {
    switch (parameter) {
    case Parameter::id: return "{id}";
    case Parameter::now: return "{now}";
    case Parameter::token: return "{token}";
    case Parameter::claimed_at: return "{claimed_at}";
    case Parameter::due_at: return "{due_at}";
    case Parameter::incarnation: return "{created_at}";
    case Parameter::destination: return "{dead_letter}";
    case Parameter::failed_attempt: return "{attempt}";
    case Parameter::worker:
    case Parameter::process_id: return "{worker}";
    case Parameter::last_error:
    case Parameter::error_entry: return "{error}";
    default: return "{value}";
    }
}

// The tokens of a condition without brackets, commas and casts, in lower case except for strings.
std::vector<std::string> condition_words(std::string condition) {
    condition = without_quote_marks(std::move(condition));
    std::vector<std::string> words;
    bool in_cast = false;
    for (const auto token : fragment_tokens(postgres_dialect(), condition)) {
        const bool is_type = std::exchange(in_cast, token == ":" || token == ".");
        if (is_type || is_blank_token(token) || token.find_first_of("()[],:.") == 0 ||
            token == "varying")
            continue;
        words.push_back(token.front() == '\'' ? std::string(token) : lower(token));
    }
    return words;
}

constexpr const char* first_marker_date = "'2900-01-01'";

} // namespace

Statement select_sample_rows(const TableSql& t, TableEnd end, int rows) {
    std::vector values{t.id};
    for (const auto& column : t.catalog.columns) {
        const std::string name = t.dialect.quote(column.name);
        if (holds_bytes(column))
            values.push_back("CASE WHEN " + name + " IS NOT NULL THEN '?' END");
        else if (value_kind(column) == ValueKind::time)
            values.push_back(name);
        else
            values.push_back("SUBSTR(" + t.as_text(name) + ", 1, 100)");
    }
    return t.statement("SELECT " + joined(values, ", ") + from_table_end(t, end, rows));
}

Statement select_prospects(const TableSql& t, bool one_queue, TableEnd end, int rows) {
    Sql queue = t.has(Role::queue) ? queue_of_job(t) + " IS NOT NULL" : "";
    if (one_queue) queue = in_queue(t);
    Sql cases = "CASE";
    const auto add = [&](const Sql& condition, const char* result) {
        cases << " WHEN " << conjunction({"true", queue, has_handler(t), condition}) << " THEN "
              << result;
    };
    add(is_still_due(t), "0");
    add(is_pending(t), "1");
    if (t.table.writes_running()) {
        add(conjunction({is_abandoned(t), has_due_time(t)}), "0");
        add(conjunction({may_be_leased(t), t.column(Role::locked_until) + " IS NOT NULL"}), "1");
    }
    return t.statement(
        "SELECT " + t.id + ", " + cases + " ELSE 2 END" + from_table_end(t, end, rows));
}

Statement select_excerpt(const TableSql& t, const std::vector<Role>& roles) {
    std::vector<Sql> values;
    for (const Role role : roles) {
        const Sql text = role == Role::payload ? payload_as_string(t)
                                               : t.as_text(t.readable(t.table.column(role)));
        values.push_back("SUBSTR(" + text + ", 1, 60)");
    }
    return t.statement(
        "SELECT " + separated(values, ", ") + " FROM " + t.name + " WHERE " + t.id + " = " +
        Parameter::id + " LIMIT 1");
}

// Starts with the last placeholder, because $1 is a prefix of $10.
std::string with_named_parameters(const Dialect& dialect, const Statement& statement) {
    std::string text = statement.text();
    for (auto number = statement.parameters.size(); number > 0; --number) {
        const std::string mark = dialect.placeholder(number);
        for (auto at = text.find(mark); at != std::string::npos; at = text.find(mark, at))
            text.replace(
                at, mark.size(), settlement_parameter_name(statement.parameters[number - 1]));
    }
    return text;
}

// rowq's sessions override PostgreSQL's TimeZone, but initdb gives log_timezone the same value.
Statement select_default_time_zones(db::Kind kind) {
    if (kind == db::Kind::sqlite) return {"SELECT 'UTC'"};
    if (kind != db::Kind::postgres)
        return {"SELECT IF(@@global.time_zone = 'SYSTEM', @@system_time_zone, @@global.time_zone)"};
    return {
        "SELECT current_setting('log_timezone') UNION SELECT substr(one, 10)"
        " FROM pg_db_role_setting, unnest(setconfig) one WHERE one ILIKE 'timezone=%' AND setdatabase"
        " IN (0, (SELECT oid FROM pg_database WHERE datname = current_database()))"};
}

Statement select_referring_tables(db::Kind kind, const TableSpec& table) {
    const std::string relation = literal(table.relation());
    if (kind == db::Kind::postgres)
        return {
            "SELECT DISTINCT CAST(CAST(conrelid AS regclass) AS text) FROM pg_constraint WHERE conrelid <> confrelid AND confrelid = to_regclass(" +
            literal(dialect_for(kind).quote_table(table.name())) + ")"};
    if (kind == db::Kind::sqlite)
        return {
            "SELECT DISTINCT m.name FROM sqlite_master m, pragma_foreign_key_list(m.name) k WHERE m.type = 'table' AND m.name <> k.\"table\" AND k.\"table\" = " +
            relation + " COLLATE NOCASE"};
    const std::string schema = table.schema().empty() ? "DATABASE()" : literal(table.schema());
    return {
        "SELECT DISTINCT table_name FROM information_schema.referential_constraints WHERE table_name <> referenced_table_name AND referenced_table_name = " +
        relation + " AND constraint_schema = " + schema};
}

std::string FilterTemplates::has_elapsed_since(std::string_view start) const {
    const char* now = kind == db::Kind::postgres ? "extract(epoch FROM now())"
                      : kind == db::Kind::sqlite ? "strftime('%s') + 0"
                                                 : "UNIX_TIMESTAMP()";
    return dialect_for(kind).quote(start) + " + " + dialect_for(kind).quote(column) + " <= " + now;
}

std::string FilterTemplates::is_past_or_marker() const {
    const std::string name = dialect_for(kind).quote(column);
    return "(" + name + " <= CURRENT_TIMESTAMP OR " + name + " >= " + first_marker_date + ")";
}

std::string check_clauses(const std::string& definitions) {
    std::string clauses;
    std::optional<int> depth; // of brackets within a constraint
    const std::string plain = without_quote_marks(definitions);
    for (const auto token : fragment_tokens(postgres_dialect(), plain)) {
        if (depth) clauses += token;
        if (!depth && lower(token) == "check") depth = 0;
        if (depth && token == "(") ++*depth;
        if (depth && token == ")" && --*depth == 0) depth.reset();
    }
    return clauses;
}

bool mentions_column(const std::string& condition, std::string_view column) {
    return std::ranges::count(condition_words(condition), lower(column)) > 0;
}

std::vector<std::string> values_compared_with(
    const std::string& condition, std::string_view column) {
    constexpr std::array<std::string_view, 9> operators{"=",   "<",   ">",   "!",    "in",
                                                        "not", "any", "all", "array"};
    std::vector<std::string> values;
    bool compares = false;
    for (const auto& word : condition_words(condition)) {
        if (word.front() == '\'' && compares)
            values.push_back(word.substr(1, word.size() - 2));
        else if (std::ranges::count(operators, word) == 0)
            compares = word == lower(column);
    }
    return values;
}

std::optional<int> length_allowed_by(const std::string& definitions, std::string_view column) {
    const auto words = condition_words(definitions);
    for (std::size_t i = 0; i + 3 < words.size(); ++i) {
        if (!words[i].ends_with("length") || words[i + 1] != lower(column) || words[i + 2] != "<")
            continue;
        const bool inclusive = words[i + 3] == "=" && i + 4 < words.size();
        if (const auto limit = parse_number<int>(words[i + (inclusive ? 4 : 3)]))
            return *limit - (inclusive ? 0 : 1);
    }
    return std::nullopt;
}

} // namespace rowq::detail::sql
