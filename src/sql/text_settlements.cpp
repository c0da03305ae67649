// The pieces of settlements.
#include "sql/text.hpp"

#include <utility>

namespace rowq::detail::sql {

std::string Pieces::set_returned() const {
    if (table_.strategy() == ClaimStrategy::lease) return column(Role::locked_until) + " = NULL";
    return table_.strategy() == ClaimStrategy::row_lock && table_.has(Role::attempt)
               ? next_attempt()
               : "";
}

// first: "column = " or nothing, with its value.
Statement Pieces::update(std::string_view first, std::optional<Parameter> value) const {
    const std::string returned = set_returned();
    Writer text(dialect_);
    text << "UPDATE " << table() << " SET " << first;
    if (value) text << *value;
    if (!first.empty() && !returned.empty()) text << ", ";
    text << returned;
    where_row(text);
    return text.done();
}

Statement Pieces::count_attempt() const { return update(next_attempt(), std::nullopt); }

Statement Pieces::ack() const {
    Writer text(dialect_);
    if (table_.has(Role::processed_at)) {
        text << "UPDATE " << table() << " SET " << column(Role::processed_at) << " = "
             << Parameter::now;
        if (table_.strategy() == ClaimStrategy::lease)
            text << ", " << column(Role::locked_until) << " = NULL";
    } else {
        text << "DELETE FROM " << table();
    }
    where_row(text);
    return text.done();
}

Statement Pieces::retry() const {
    return set_returned().empty() ? Statement{} : update("", std::nullopt);
}

Statement Pieces::retry_after() const {
    if (!table_.has(Role::retry_after)) return {};
    return update(column(Role::retry_after) + " = ", Parameter::due_at);
}

Statement Pieces::give_back_later() const {
    if (!table_.has(Role::retry_after) || !table_.has(Role::attempt) ||
        table_.strategy() == ClaimStrategy::row_lock)
        return {};
    const std::string attempt = column(Role::attempt);
    Writer text(dialect_);
    text << "UPDATE " << table() << " SET " << column(Role::retry_after) << " = "
         << Parameter::due_at << ", " << attempt << " = " << attempt << " - 1";
    if (table_.strategy() == ClaimStrategy::lease)
        text << ", " << column(Role::locked_until) << " = NULL";
    where_row(text);
    return text.done();
}

Statement Pieces::give_back() const {
    const bool lease = table_.strategy() == ClaimStrategy::lease;
    const bool refunds = table_.strategy() != ClaimStrategy::row_lock && table_.has(Role::attempt);
    if (!lease && !refunds) return {};
    Writer text(dialect_);
    text << "UPDATE " << table() << " SET ";
    if (lease)
        text << column(Role::locked_until) << " = " << Parameter::released_lease
             << (refunds ? ", " : "");
    if (refunds)
        text << column(Role::attempt) << " = " << column(Role::attempt) << " - COALESCE("
             << Parameter::attempt_refund << ", 1)";
    where_row(text);
    return text.done();
}

Statement Pieces::dead_letter_to_queue() const {
    const auto* queue = table_.queue_column();
    const std::string& group = queue != nullptr ? *queue : table_.column(Role::queue);
    return update(dialect_.quote(group) + " = ", Parameter::destination);
}

std::string Pieces::same_columns(const Catalog& catalog) const {
    return "(SELECT count(*) FROM (" + dialect_.catalog_columns(table_).text +
           ") AS rowq_columns) = " + std::to_string(catalog.columns.size());
}

std::vector<Statement> Pieces::dead_letter_to_table(
    const Catalog& catalog, std::string_view destination) const {
    const auto [names, values] = moved(catalog);
    Writer copy(dialect_), remove(dialect_);
    copy << "INSERT INTO " << dialect_.quote_table(destination) << " (" << joined(names, ", ")
         << ") SELECT " << joined(values, ", ") << " FROM " << table();
    where_row(copy);
    copy << " AND " << same_columns(catalog);
    remove << "DELETE FROM " << table();
    where_row(remove);
    std::vector<Statement> both;
    both.push_back(copy.done());
    both.push_back(remove.done());
    return both;
}

} // namespace rowq::detail::sql
