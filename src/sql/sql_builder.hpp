// Helpers for assembling SQL text, and the fragments that all dialects share.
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

// Quotes an identifier with `mark`, as in "na""me". Throws `invalid_config` if the name is empty,
// contains a zero byte or exceeds `longest` bytes.
[[nodiscard]] std::string quoted(
    std::string_view name, std::size_t longest, std::string_view server, char mark = '"');

// Builds a name such as "jobs_claim". Truncates `relation` at a UTF-8 character boundary if the
// name would exceed `longest` bytes.
[[nodiscard]] std::string index_name(
    std::string_view relation, std::string_view ending, std::size_t longest);

// Accumulates a statement's text, and its parameters in order of first use.
class Writer {
public:
    explicit Writer(const Dialect& dialect) : dialect_(dialect) {}
    Writer& operator<<(std::string_view text) { return statement_.text += text, *this; }
    // Writes a placeholder. Repeated uses of a parameter share one placeholder number.
    Writer& operator<<(Parameter parameter) {
        const auto& known = statement_.parameters;
        const auto place = std::find(known.begin(), known.end(), parameter);
        if (place == known.end()) return another(parameter);
        return *this << dialect_.placeholder(static_cast<std::size_t>(place - known.begin()) + 1);
    }
    // Writes a new placeholder with its own value, even if the parameter was used before.
    Writer& another(Parameter parameter) {
        statement_.parameters.push_back(parameter);
        return *this << dialect_.placeholder(statement_.parameters.size());
    }
    // Appends a statement and adopts its parameters. Call before writing any other parameter.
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

// The column names and value expressions for copying a row to another table.
struct MovedColumns {
    std::vector<std::string> names;
    std::vector<std::string> values;
};

// Which retry_after values a query accepts.
enum class Instants : std::uint8_t {
    any,     // NULL or not later than now
    given,   // not later than now
    null,    // NULL
    unasked, // no condition on retry_after
};

// Builds the SQL fragments and simple statements of one table in one dialect.
//
// Methods that take `glue` write it before their first condition: " WHERE " or " AND ". `readable`
// is a condition that excludes rows with undecodable ids, or empty.
class SqlBuilder {
public:
    SqlBuilder(const Dialect& dialect, const Table& table) : dialect_(dialect), table_(table) {}
    // Use this constructor for claims. `nulls_first`: the server sorts NULL before other values.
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

    // Writes the conditions that make a row claimable. A NULL retry_after means due immediately.
    void due(Writer& text, std::string_view glue, std::string_view readable = {}) const {
        due(text, glue, readable, undated_ ? Instants::any : Instants::given);
    }
    void due(
        Writer& text, std::string_view glue, std::string_view readable, Instants instants) const;
    // Like due(), but without the filters on the queue and on excluded partition keys.
    void due_in_group(
        Writer& text, std::string_view glue, std::string_view readable, Instants instants) const;
    // Returns a builder that matches the FIFO group given by an SQL expression instead of
    // Parameter::group.
    [[nodiscard]] SqlBuilder of_group(std::string expression) const;
    // Returns a builder that matches everything the subscription reads: one queue, or all FIFO
    // groups except the dead letter.
    [[nodiscard]] SqlBuilder of_subscription(std::string_view dead_letter) const;
    // Returns a builder for a search that ends in "ORDER BY scan_order()". If the planner would
    // walk the primary key past all finished rows, the builder matches the queue as a range and
    // sorts by it, which only the claim index can serve.
    [[nodiscard]] SqlBuilder for_ordered_scan() const;
    [[nodiscard]] std::string scan_order() const;
    // If partition keys act as FIFO groups, writes the filter on the subscription's queue.
    void in_queue(Writer& text, std::string_view glue) const;
    [[nodiscard]] bool has_queue() const noexcept { return table_.queue_column() != nullptr; }
    // True if partition keys act as FIFO groups. A group that has the dead letter's name is then an
    // ordinary group.
    [[nodiscard]] bool ordered_by_key() const noexcept { return table_.ordered_by_key(); }
    // Write conditions on a FIFO group's head without locking it. due_head() requires that the head
    // is due; free_head() also requires that no job of the group has an active lease.
    void free_head(Writer& text, std::string_view readable) const;
    void due_head(Writer& text, std::string_view readable) const;
    // Whether retry_after may be NULL.
    [[nodiscard]] bool undated() const noexcept { return undated_; }
    // The condition that a row is unfinished; "true" if finished rows are deleted.
    [[nodiscard]] std::string unfinished() const;
    [[nodiscard]] bool keeps_finished() const;
    // Writes the conditions for the queue's unfinished rows, due or not.
    void unfinished_rows(Writer& text, std::string_view glue) const;
    // Appends " AND .." to leave out undecodable jobs that the subscription skips. Appends nothing
    // if the table has retry_after, because such jobs are then delayed in the table.
    void not_skipped(Writer& text) const;
    // Writes a subquery for the id of a FIFO group's head: its first unfinished row, due or not.
    void head(Writer& text, std::string_view readable) const;
    // Writes the condition that no job of the FIFO group has an active lease. Writes nothing for
    // row locks, because the transaction that holds a job also holds the group's lock.
    void none_in_flight(Writer& text, std::string_view glue) const;
    // Like none_in_flight(), but expired leases count too.
    void none_leased(Writer& text, std::string_view glue) const;
    // Writes the conditions for a FIFO group's unfinished rows with an expired lease. Claims clear
    // these leases so that their holders cannot renew or settle once another job is running.
    void lease_ended(Writer& text, std::string_view glue) const;
    // Writes a SELECT of the first `limit` due rows in claim order, with the `locking` clause.
    void select_due(
        Writer& text, std::string_view columns, std::string_view readable,
        std::string_view locking) const;
    // The sort columns of the claim order that the table has: priority, retry_after, id.
    [[nodiscard]] std::vector<std::string> ordering() const;
    [[nodiscard]] std::string claim_order() const { return joined(ordering(), ", "); }
    // An expression for attempt + 1. Treats NULL as 1 and saturates at the 32-bit maximum.
    [[nodiscard]] std::string counted_attempt() const;
    [[nodiscard]] std::string next_attempt() const;
    // The SET list of a lease claim: counts the attempt and writes the expiry.
    void set_lease(Writer& text) const;
    [[nodiscard]] ResultColumn crashed_attempt() const;
    // The rendered lock key, as a text expression; NULL renders as empty text.
    [[nodiscard]] std::string lock_key() const;
    // The result column that identifies a row's FIFO group, for claims across all groups.
    [[nodiscard]] ResultColumn group_result() const;
    // The columns that a claim returns: id, attempt, token, headers, group or partition key, then
    // the payload or data columns. `counted` is 1 if the attempt was already incremented, so that
    // the result subtracts it again.
    [[nodiscard]] std::vector<ResultColumn> results(int counted) const;

    // Writes a WHERE clause that matches one row by id and, with leases, by token.
    void where_row(Writer& text) const;
    // All writable columns, for a dead-letter move. The values clear the lease and, with row locks,
    // increment the attempt.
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
    // The condition that the table's column count still matches `catalog`. It guards a move, which
    // would lose the data of columns added since.
    [[nodiscard]] std::string same_columns(const Catalog& catalog) const;
    // Copies the row to `destination`, then deletes it. Run both statements in one transaction.
    [[nodiscard]] std::vector<Statement> dead_letter_to_table(
        const Catalog& catalog, std::string_view destination) const;
    [[nodiscard]] Statement look(std::optional<ResultColumn> further = {}) const;
    [[nodiscard]] Statement unfinished(std::string_view readable) const;
    // Builds Statements::due_groups. `numbered` selects rowq_number and rowq_group for each queue.
    [[nodiscard]] Statement due_groups(Writer numbered, std::string_view readable) const;

private:
    enum class Groups : std::uint8_t { one, all, all_but_dead_letters };
    // An index on the queue columns and `order`, with processed_at if it cannot be partial.
    [[nodiscard]] IndexParts index_on(
        std::string ending, const std::string& order, std::string predicate) const;
    // Casts the column to text.
    [[nodiscard]] std::string text_of(std::string_view column) const;
    void id_not_in(Writer& text, Parameter list) const;
    // Writes the queue or FIFO group filter, if there is one, and then sets `glue` to " AND ".
    void in_groups(Writer& text, std::string_view& glue) const;

    // The SET item that retries and dead-letter updates share: clears the lease or, with row locks,
    // increments the attempt.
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
    std::string group_; // an SQL expression; empty: use Parameter::group
};

} // namespace rowq::detail::sql
