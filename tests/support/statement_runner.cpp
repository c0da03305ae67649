// Runs generated statements with literals substituted for their parameters.
#include "support/statement_runner.hpp"

#include "support/described_tables.hpp"

#include <cstdint>
#include <string_view>

namespace rowq::test {

namespace {

std::string literal_of(detail::sql::Parameter parameter, const Arguments& arguments) {
    using enum detail::sql::Parameter;
    if (parameter == lease_cutoff) parameter = now;
    const auto found = arguments.find(parameter);
    if (found != arguments.end())
        return parameter == limit ? found->second : literal(found->second);
    if (parameter == suspects_above || parameter == max_bytes) return "2147483647"; // no bound
    if (parameter == crash_mark) return literal("1980-01-01 00:00:00.000000");
    if (parameter == first_lease) return literal("1990-01-01 00:00:00.000000");
    return "NULL";
}

void replace_all(std::string& text, const std::string& part, const std::string& by) {
    for (auto at = text.find(part); at != std::string::npos; at = text.find(part, at + by.size()))
        text.replace(at, part.size(), by);
}

// With "?" for each placeholder, as MySQL prepares it.
std::string unnumbered(const detail::sql::Statement& statement) {
    std::string text = statement.text();
    for (std::size_t n = statement.parameters.size(); n > 0; --n) {
        replace_all(text, "?" + std::to_string(n) + "...", "?");
        replace_all(text, "?" + std::to_string(n) + "(...)", "(?, ?)");
        replace_all(text, "?" + std::to_string(n), "?");
    }
    return text;
}

// Substitutes the arguments in reverse order, so that ?1 does not match ?12. Lists are not quoted.
std::string filled(const detail::sql::Statement& statement, const Arguments& arguments) {
    std::string text = statement.text();
    for (std::size_t n = statement.parameters.size(); n > 0; --n) {
        const std::string placeholder = "?" + std::to_string(n);
        const auto parameter = statement.parameters[n - 1];
        const auto list = arguments.find(parameter);
        for (const auto* const mark : {"...", "(...)"})
            replace_all(text, placeholder + mark, list == arguments.end() ? "NULL" : list->second);
        replace_all(text, placeholder, literal_of(parameter, arguments));
    }
    return text;
}

// Converts text to driver values. `kinds` has a letter per column: t (text), n (number) or f
// (flag).
std::vector<Value> values_of(const Rows& rows, std::string_view kinds) {
    std::vector<Value> values;
    for (const auto& row : rows) {
        for (std::size_t i = 0; i < row.size(); ++i) {
            if (row[i] == "NULL")
                values.emplace_back(Null{});
            else if (kinds.at(i) == 'f')
                values.emplace_back(row[i] == "t" || row[i] == "1");
            else if (kinds.at(i) == 'n')
                values.emplace_back(std::int64_t{std::stoll(row[i])});
            else
                values.emplace_back(row[i]);
        }
    }
    return values;
}

} // namespace

void prepare(Session& session, Server server, const detail::sql::Statement& statement) {
    if (server == Server::postgres)
        session.run("DEALLOCATE ALL; PREPARE rowq_test AS " + statement.text());
    else if (server == Server::sqlite)
        session.run("EXPLAIN " + statement.text());
    else
        session.run("PREPARE rowq_test FROM " + literal(unnumbered(statement)));
}

Rows execute(
    Session& session, Server server, const detail::sql::Statement& statement,
    const Arguments& arguments) {
    if (server != Server::postgres) return session.rows(filled(statement, arguments));
    std::string list;
    for (const auto parameter : statement.parameters)
        list += (list.empty() ? "" : ", ") + literal_of(parameter, arguments);
    session.run("DEALLOCATE ALL; PREPARE rowq_test AS " + statement.text());
    return session.rows("EXECUTE rowq_test" + (list.empty() ? "" : "(" + list + ")"));
}

detail::sql::Catalog read_catalog(Session& session, Server server, const detail::TableSpec& table) {
    const auto& dialect = detail::sql::dialect_for(server);
    const auto columns =
        values_of(execute(session, server, dialect.catalog_columns(table)), "ttfftn");
    const auto indexes =
        values_of(execute(session, server, dialect.catalog_indexes(table)), "tntft");
    return detail::sql::read_catalog(columns, server == Server::sqlite ? 5 : 6, indexes, 5);
}

} // namespace rowq::test
