// Tokenizes user-written SQL and substitutes its {name} parameters.
#include "core/storage/sql/claims/custom_sql.hpp"

#include "core/storage/sql/claims/predicates.hpp"

#include <rowq/error.hpp>

#include <algorithm>
#include <array>

namespace rowq::detail::sql {

namespace {

constexpr auto none = std::string_view::npos;
constexpr std::array lock_only{NamedParameter{"lock", Parameter::lock}};

bool starts_line_comment(const Syntax& syntax, std::string_view text) {
    if (text[0] == '#') return syntax.hash_comments;
    if (!text.starts_with("--")) return false;
    return !syntax.dashes_need_space || text.size() == 2 ||
           static_cast<unsigned char>(text[2]) <= ' ';
}

std::size_t block_comment_length(const Syntax& syntax, std::string_view text) {
    std::size_t at = 2;
    for (int depth = 1; depth > 0 && at < text.size();) {
        const bool opens = syntax.nested_comments && text.substr(at, 2) == "/*";
        const bool closes = text.substr(at, 2) == "*/";
        if (opens) ++depth;
        if (closes) --depth;
        at += opens || closes ? 2 : 1;
    }
    return at;
}

std::size_t escape_string_length(std::string_view text) {
    for (std::size_t at = 2; at < text.size(); ++at) {
        if (text[at] == '\\' || text.substr(at, 2) == "''")
            ++at;
        else if (text[at] == '\'')
            return at + 1;
    }
    return text.size();
}

bool is_word_character(char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_' ||
           c == '$' || static_cast<unsigned char>(c) >= 0x80;
}

// An unterminated literal or comment extends to the end of the text.
std::size_t token_length(const Syntax& syntax, std::string_view text) {
    const auto until = [&](std::string_view end, std::size_t from) {
        const auto found = text.find(end, from);
        return found == none ? text.size() : found + end.size();
    };
    if (starts_line_comment(syntax, text)) return std::min(text.find('\n'), text.size());
    if (text.starts_with("/*")) return block_comment_length(syntax, text);
    if (text[0] == '\'' || text[0] == '"' || text[0] == '`') return until(text.substr(0, 1), 1);
    if (text[0] == '{') return until("}", 1);
    if (syntax.bracket_names && text[0] == '[') return until("]", 1);
    if (syntax.escape_strings && (text.starts_with("E'") || text.starts_with("e'")))
        return escape_string_length(text);
    const auto word =
        static_cast<std::size_t>(std::ranges::find_if_not(text, is_word_character) - text.begin());
    if (syntax.dollar_quotes && text[0] == '$') {
        if (const auto tag = text.find('$', 1); tag < word)
            return until(text.substr(0, tag + 1), tag + 1);
    }
    return std::max<std::size_t>(word, 1);
}

[[noreturn]] void throw_unknown_name(std::string_view name, std::span<const NamedParameter> known) {
    std::vector<std::string> names;
    for (const auto& each : known) names.push_back("{" + std::string(each.name) + "}");
    throw Error(
        ErrorCode::invalid_config, "custom SQL uses the unknown parameter {" + std::string(name) +
                                       "}; this statement accepts " +
                                       (names.empty() ? "no parameter" : joined(names, ", ")));
}

// Calls `named` for each {name}, and `plain` for every other token.
template <class Plain, class Named>
void read(
    const Dialect& dialect, std::string_view statement, const Plain& plain, const Named& named) {
    for (const auto token : fragment_tokens(dialect, statement)) {
        if (token[0] == '{')
            named(token.substr(1, token.find('}') - 1));
        else
            plain(token);
    }
}

} // namespace

// MySQL and MariaDB execute the content of comments that start with "/*!" or "/*M!".
bool is_blank_token(std::string_view token) {
    if (token.starts_with("/*")) return !token.starts_with("/*!") && !token.starts_with("/*M!");
    return static_cast<unsigned char>(token[0]) <= ' ';
}

std::vector<std::string_view> fragment_tokens(const Dialect& dialect, std::string_view text) {
    const auto syntax = dialect.syntax();
    std::vector<std::string_view> tokens;
    while (!text.empty()) {
        const auto length = token_length(syntax, text);
        if (!starts_line_comment(syntax, text)) tokens.push_back(text.substr(0, length));
        text.remove_prefix(length);
    }
    while (!tokens.empty() && (tokens.back() == ";" || is_blank_token(tokens.back())))
        tokens.pop_back();
    return tokens;
}

std::string custom_condition(const Dialect& dialect, std::string_view text) {
    std::string condition;
    for (const auto token : fragment_tokens(dialect, text)) condition += token;
    return condition;
}

Statement custom_statement(
    const Dialect& dialect, std::string_view text, std::span<const NamedParameter> known) {
    Sql writer;
    read(
        dialect, text, [&](std::string_view plain) { writer << plain; },
        [&](std::string_view name) {
            const auto found = std::ranges::find(known, name, &NamedParameter::name);
            if (found == known.end()) throw_unknown_name(name, known);
            writer << Sql(found->parameter, found->time);
        });
    return writer.build(dialect);
}

std::string custom_lock(
    const Dialect& dialect, std::string_view custom, std::string_view lock,
    std::string_view builtin) {
    if (custom.empty()) return std::string(builtin);
    std::string text("(");
    read(
        dialect, custom, [&](std::string_view plain) { text += plain; },
        [&](std::string_view name) {
            if (name != lock_only[0].name) throw_unknown_name(name, lock_only);
            text += lock;
        });
    return text + ")";
}

Statement custom_unlock(const Dialect& dialect, std::string_view custom, std::string_view type) {
    const auto lock = type.empty() ? "{lock}" : "CAST({lock} AS " + std::string(type) + ")";
    return custom_statement(
        dialect,
        "SELECT CASE WHEN " + custom_lock(dialect, custom, lock, "") + " THEN 1 ELSE 0 END",
        lock_only);
}

std::string unlock_in_claim(
    const Dialect& dialect, std::string_view custom, std::string_view builtin) {
    if (custom.empty()) return "NOT " + std::string(builtin);
    return "CASE WHEN " + custom_lock(dialect, custom, "rowq_lock", "") +
           " THEN false ELSE (SELECT rowq_lock IS NULL UNION ALL SELECT false) END";
}

Statement restart_attempts(const Dialect& dialect, const TableSpec& table, const Catalog& catalog) {
    const TableSql t{dialect, table, catalog};
    // The user's filter stays out, because MySQL refuses an UPDATE with a subquery on its own table.
    Sql is_due_later = conjunction(
        {t.column(Role::due_at) + " > " + t.time(Role::due_at, Parameter::due_at),
         t.status_is(Status::pending)});
    for (const Role end : {Role::processed_at, Role::failed_at}) {
        if (t.has(end)) is_due_later = conjunction({is_due_later, t.column(end) + " IS NULL"});
    }
    // IS TRUE keeps this a lookup by id.
    return t.statement(
        "UPDATE " + t.name + " SET " +
        t.equals(Role::attempt, std::to_string(table.first_attempt())) +
        where({t.equals(Role::id, Parameter::id), "(" + is_due_later + ") IS TRUE"}));
}

// As a subquery, the text cannot be a statement that changes jobs. Its LIMIT makes every database
// keep its order.
Statement custom_claim(
    const Dialect& dialect, const TableSpec& table, const Catalog& catalog, std::string_view text) {
    const TableSql t{dialect, table, catalog};
    const std::array known{
        NamedParameter{"due_jobs", {}}, NamedParameter{"limit", Parameter::limit},
        NamedParameter{"queue", Parameter::queue}, NamedParameter{"now", Parameter::now}};
    Sql query;
    bool limited = false;
    read(
        dialect, text, [&](std::string_view plain) { query << plain; },
        [&](std::string_view name) {
            const auto* found = std::ranges::find(known, name, &NamedParameter::name);
            if (found == known.end()) throw_unknown_name(name, known);
            limited |= name == "limit";
            if (name == "due_jobs")
                query << "(SELECT * FROM " << t.name << where({in_queue(t), is_claimable(t)})
                      << ")";
            else
                query << Sql(found->parameter, false);
        });
    if (!limited)
        throw Error(
            ErrorCode::invalid_config,
            "the custom claim query must end with LIMIT {limit}, which rowq raises to get past "
            "jobs that are in flight");
    return t.select({{t.id, Output::id}}, "(" + query + ") AS rowq_chosen");
}

Statement custom_fetch(
    const Dialect& dialect, const TableSpec& table, const Catalog& catalog, std::string_view text) {
    const std::array known{NamedParameter{"ids", Parameter::ids}};
    const TableSql t{dialect, table, catalog};
    const std::string& id = table.column(Role::id);
    const auto* column = catalog.find(id);
    const auto around = dialect.list_elements(column == nullptr ? "text" : column->type);
    std::vector<ResultColumn> columns{{dialect.quote(id), Output::id}};
    for (const auto& fetched : table.fetched())
        columns.push_back(
            {t.readable(fetched.name),
             fetched.role == Role::payload ? Output::payload : Output::data});
    Sql writer;
    writer << "SELECT " << expressions(columns) << " FROM (";
    read(
        dialect, text, [&](std::string_view plain) { writer << plain; },
        [&](std::string_view name) {
            if (name != known[0].name) throw_unknown_name(name, known);
            if (table.has_binary_ids())
                writer << t.binary_ids(Parameter::ids);
            else
                writer << around.first << Parameter::ids << around.second;
        });
    writer << ") AS rowq_fetched";
    return t.statement(writer, outputs(columns));
}

} // namespace rowq::detail::sql
