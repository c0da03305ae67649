// Putting statement texts together, and the pieces that all databases share.
#pragma once

#include "sql/dialect.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace rowq::detail::sql {

[[nodiscard]] std::string lower(std::string_view text);   // ASCII letters
[[nodiscard]] std::string literal(std::string_view text); // 'it''s'
[[nodiscard]] std::string joined(const std::vector<std::string>& parts, std::string_view between);

// "na""me", or in other marks. Throws `invalid_config` for a name that is empty, holds a zero byte or is longer than the server takes.
[[nodiscard]] std::string quoted(
    std::string_view name, std::size_t longest, std::string_view server, char mark = '"');

// "jobs_claim", cut between characters where it would be too long.
[[nodiscard]] std::string index_name(
    std::string_view relation, std::string_view ending, std::size_t longest);

// Text with its parameters in the order in which they stand in it.
class Writer {
public:
    explicit Writer(const Dialect& dialect) : dialect_(dialect) {}
    Writer& operator<<(std::string_view text) { return statement_.text += text, *this; }
    // One placeholder for each, however often it stands there.
    Writer& operator<<(Parameter parameter) {
        const auto& known = statement_.parameters;
        const auto place = std::find(known.begin(), known.end(), parameter);
        if (place == known.end()) return another(parameter);
        return *this << dialect_.placeholder(static_cast<std::size_t>(place - known.begin()) + 1);
    }
    // A placeholder more, with a value of its own.
    Writer& another(Parameter parameter) {
        statement_.parameters.push_back(parameter);
        return *this << dialect_.placeholder(statement_.parameters.size());
    }
    // What begins with the first parameter.
    Writer& append(Statement first) {
        statement_.text += first.text;
        statement_.parameters = std::move(first.parameters);
        return *this;
    }
    Writer& returns(std::vector<Output> outputs) {
        return statement_.outputs = std::move(outputs), *this;
    }
    [[nodiscard]] Statement done() { return std::move(statement_); }

private:
    const Dialect& dialect_;
    Statement statement_;
};

// One column of a claim's result.
struct ResultColumn {
    std::string expression;
    Output output;
};
[[nodiscard]] std::string expressions(const std::vector<ResultColumn>& columns);
[[nodiscard]] std::vector<Output> outputs(const std::vector<ResultColumn>& columns);

// A row on its way to another table: the columns, and what each arrives with.
struct MovedColumns {
    std::vector<std::string> names;
    std::vector<std::string> values;
};

// What is asked of retry_after.
enum class Instants : std::uint8_t {
    any,     // NULL or not later than now
    given,   // not later than now
    null,    // NULL
    unasked, // nothing
};

// The pieces of one table's statements in one dialect.
class SqlBuilder {
public:
    SqlBuilder(const Dialect& dialect, const Table& table) : dialect_(dialect), table_(table) {}
    // For claims. nulls_first: where the server puts NULL in ascending order.
    SqlBuilder(
        const Dialect& dialect, const Table& table, const Catalog& catalog, bool nulls_first);

    [[nodiscard]] std::string table() const { return dialect_.quote_table(table_.name()); }
    // The table with an index hint, where the dialect uses hints and the index exists.
    [[nodiscard]] std::string table_by(const CatalogIndex* index) const;
    [[nodiscard]] std::string table_in_claim_order() const { return table_by(claims_.index); }
    // The table for searches among unfinished and among leased rows. Statistics mislead the planner
    // when most rows are finished, so tables that keep finished rows get a hint.
    [[nodiscard]] std::string pending_rows() const {
        return keeps_finished() ? table_in_claim_order() : table();
    }
    [[nodiscard]] std::string leased_rows() const {
        return keeps_finished() ? table_by(leases_.index) : table();
    }
    // True if the table has processed_at and the claim index excludes the finished rows.
    [[nodiscard]] bool claims_skip_finished() const {
        return table_.has(Role::processed_at) && claims_.skips_finished;
    }
    // True if leased_rows() may have to read past finished rows.
    [[nodiscard]] bool leases_among_finished() const {
        return !table_.condition().empty() || (keeps_finished() && !leases_.skips_finished);
    }
    [[nodiscard]] std::string column(Role role) const {
        return dialect_.quote(table_.column(role));
    }

    // Dialect::list_suffix() for the id column.
    [[nodiscard]] std::string_view id_list_suffix() const noexcept { return id_list_suffix_; }

    // What makes a row claimable, the first condition after `glue`: " WHERE " or " AND ". `readable`: a condition on the id, or empty.
    // A row whose retry_after is NULL is due at once.
    void due(Writer& text, std::string_view glue, std::string_view readable = {}) const {
        due(text, glue, readable, undated_ ? Instants::any : Instants::given);
    }
    void due(
        Writer& text, std::string_view glue, std::string_view readable, Instants instants) const;
    // The same but for the group and the partition keys that a claim leaves out.
    void due_in_group(
        Writer& text, std::string_view glue, std::string_view readable, Instants instants) const;
    // The same pieces for another group than the one that the subscription names. of_group: an expression. of_subscription: whatever it reads, which may be
    // all groups but the one that dead letters go to.
    [[nodiscard]] SqlBuilder of_group(std::string expression) const;
    [[nodiscard]] SqlBuilder of_subscription(std::string_view dead_letter) const;
    // The same pieces for a search that ends in "ORDER BY scan_order()". Where the planner would walk
    // the primary key past all finished rows, the group becomes a range and a part of the order,
    // which only the claim index can serve.
    [[nodiscard]] SqlBuilder for_ordered_scan() const;
    [[nodiscard]] std::string scan_order() const;
    // Where partition keys are the groups: the condition that they are those of the subscription, behind `glue`.
    void in_queue(Writer& text, std::string_view glue) const;
    [[nodiscard]] bool has_queue() const noexcept { return table_.queue_column() != nullptr; }
    // Then no group is that of the dead letters, whatever it is called.
    [[nodiscard]] bool ordered_by_key() const noexcept { return table_.ordered_by_key(); }
    // Fifo: that the group's head may be claimed, as a look without locks tells it; due_head: unless a row of the group is in work.
    void free_head(Writer& text, std::string_view readable) const;
    void due_head(Writer& text, std::string_view readable) const;
    // Whether retry_after may be NULL.
    [[nodiscard]] bool undated() const noexcept { return undated_; }
    // That a row is not finished; "true" where such rows are gone.
    [[nodiscard]] std::string unfinished() const;
    [[nodiscard]] bool keeps_finished() const;
    // The rows of the queue that are not finished, due or not.
    void unfinished_rows(Writer& text, std::string_view glue) const;
    // Appends " AND .." to leave out undecodable jobs that the subscription skips. Appends nothing if
    // the table has retry_after, because such jobs are then delayed in the table.
    void not_skipped(Writer& text) const;
    // Fifo: "(SELECT .. LIMIT 1)", the id of the group's head: of its first row that is not finished, due or not.
    void head(Writer& text, std::string_view readable) const;
    // Fifo, lease form: that no row of the group is in work. In the row lock form, whoever has one holds the group.
    void none_in_flight(Writer& text, std::string_view glue) const;
    void none_leased(Writer& text, std::string_view glue) const; // ended or not
    // Fifo, lease: the group's unfinished rows whose lease has ended. Their holders must not come back once another row is in work.
    void lease_ended(Writer& text, std::string_view glue) const;
    // "SELECT .." of the first `limit` due rows in claim order, each locked as `locking` says.
    void select_due(
        Writer& text, std::string_view columns, std::string_view readable,
        std::string_view locking) const;
    // The columns of the claim order, as far as they play.
    [[nodiscard]] std::vector<std::string> ordering() const;
    [[nodiscard]] std::string claim_order() const { return joined(ordering(), ", "); }
    // "attempt" counted once more; NULL counts as 1, and what fits no integer stays there.
    [[nodiscard]] std::string counted_attempt() const;
    [[nodiscard]] std::string next_attempt() const;
    // The SET list of a lease claim: counts the attempt and writes the expiry.
    void set_lease(Writer& text) const;
    [[nodiscard]] ResultColumn crashed_attempt() const;
    // The rendered lock key, as a text expression; NULL renders as empty text.
    [[nodiscard]] std::string lock_key() const;
    // Of all groups: which a row belongs to.
    [[nodiscard]] ResultColumn group_result() const;
    // id, attempt (less `counted`), token, headers, then payload or the row's columns.
    [[nodiscard]] std::vector<ResultColumn> results(int counted) const;

    // WHERE id and, in the lease form, token.
    void where_row(Writer& text) const;
    // Every column that can be written: the lease cleared, the attempt counted by the row lock form.
    [[nodiscard]] MovedColumns moved(const Catalog& catalog) const;
    [[nodiscard]] IndexParts claim_index() const;
    [[nodiscard]] IndexParts in_flight_index() const;

    [[nodiscard]] Statement count_attempt() const;
    [[nodiscard]] Statement ack() const;
    [[nodiscard]] Statement retry() const;
    [[nodiscard]] Statement retry_after() const;
    [[nodiscard]] Statement release() const;
    [[nodiscard]] Statement release_later() const;
    [[nodiscard]] Statement dead_letter_to_queue() const;
    // Copies the row there, then deletes it here: one transaction.
    // Whether the table has as many columns as it had: a move would lose what was added since.
    [[nodiscard]] std::string same_columns(const Catalog& catalog) const;
    [[nodiscard]] std::vector<Statement> dead_letter_to_table(
        const Catalog& catalog, std::string_view destination) const;
    [[nodiscard]] Statement look(std::optional<ResultColumn> further = {}) const;
    [[nodiscard]] Statement unfinished(std::string_view readable) const;
    // numbered: yields rowq_number and rowq_group for each of the groups in question.
    [[nodiscard]] Statement due_groups(Writer numbered, std::string_view readable) const;

private:
    enum class Groups : std::uint8_t { one, all, all_but_dead_letters };
    // An index on the group columns and `order`, with processed_at if it cannot be partial.
    [[nodiscard]] IndexParts index_on(
        std::string ending, const std::string& order, std::string predicate) const;
    // The column's text.
    [[nodiscard]] std::string text_of(std::string_view column) const;
    // Which rows are read, the first condition after `glue`; behind one, " AND ".
    void id_not_in(Writer& text, Parameter list) const;
    void in_groups(Writer& text, std::string_view& glue) const;

    // SET items that every way back into the queue shares: the lease cleared, or the attempt counted by the row lock form.
    [[nodiscard]] std::string set_returned() const;
    [[nodiscard]] Statement update(std::string_view first, std::optional<Parameter> value) const;
    [[nodiscard]] bool plays(const std::string& name, Role role) const;

    const Dialect& dialect_;
    const Table& table_;
    IndexChoice claims_;
    IndexChoice leases_;
    bool group_as_range_ = false;
    bool undated_ = false;
    bool nulls_first_ = false;
    bool passes_keys_ = false;
    bool excludes_ids_ = false;
    std::string_view id_list_suffix_;
    Groups groups_ = Groups::one;
    std::string group_; // an expression; empty: the subscription's
};

} // namespace rowq::detail::sql
