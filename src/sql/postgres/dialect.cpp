// The PostgreSQL dialect. Needs version 12 for MATERIALIZED (and 11 for hashtextextended).
#include "sql/custom_sql.hpp"
#include "sql/postgres/catalog.hpp"
#include "sql/postgres/claim.hpp"
#include "sql/postgres/fifo.hpp"
#include "sql/postgres/lists.hpp"
#include "sql/postgres/notify_trigger.hpp"
#include "sql/postgres/privileges.hpp"
#include "sql/sql_builder.hpp"

#include <utility>

namespace rowq::detail::sql {

namespace {

class Postgres final : public Dialect {
    // The default NAMEDATALEN minus the terminator. The server silently truncates longer names.
    static constexpr std::size_t max_name = 63;

public:
    std::string_view name() const noexcept override { return "PostgreSQL"; }
    Syntax syntax() const noexcept override {
        return {.nested_comments = true, .dollar_quotes = true, .escape_strings = true};
    }
    IndexFeatures index_features() const noexcept override {
        return {.partial = true, .prefers_primary_key = true};
    }
    Version oldest_server() const noexcept override { return {12, 0}; }
    std::string_view lacks(Isolation level) const noexcept override {
        return level == Isolation::read_uncommitted
                   ? "PostgreSQL has three isolation levels: read_committed, repeatable_read and serializable"
                   : "";
    }
    // reset_val is the value from before rowq configured the session.
    Statement default_isolation() const override {
        return {
            "SELECT reset_val FROM pg_settings WHERE name = 'default_transaction_isolation'",
            {},
            {}};
    }
    // With "=", the planner could choose the index of leased rows, which looks empty in the
    // statistics but is full of dead tuples.
    std::string_view token_equals() const noexcept override { return " IS NOT DISTINCT FROM "; }
    std::string_view kept_row() const noexcept override { return postgres_kept_row; }
    std::string placeholder(std::size_t number) const override {
        return "$" + std::to_string(number);
    }
    std::string quote(std::string_view name) const override {
        return quoted(name, max_name, "PostgreSQL");
    }

    BulkWords bulk_words() const noexcept override {
        return {
            " = ANY(", Parameter::ids, ")", " FOR UPDATE SKIP LOCKED", " OVERRIDING SYSTEM VALUE"};
    }

    ListWords not_listed() const noexcept override { return {" <> ALL(CAST(", " AS text[]))"}; }
    ListWords id_not_listed() const noexcept override { return {" <> ALL(", ")"}; }

    Statements statements(
        const Table& table, const Catalog& catalog, std::string_view dead_letter) const override;
    Statement catalog_columns(const Table& table) const override {
        return postgres_columns(*this, table);
    }
    Statement catalog_indexes(const Table& table) const override {
        return postgres_indexes(*this, table);
    }
    std::string list_of(std::span<const Id> ids) const override { return postgres_list(ids); }
    std::string list_of(std::span<const Id>, std::span<const Timestamp> tokens) const override {
        return postgres_list(tokens);
    }
    Statement read_only() const override {
        return {"SELECT 1 WHERE current_setting('transaction_read_only') = 'on'", {}, {}};
    }
    Statement server_clock() const override { return {"SELECT clock_timestamp()", {}, {}}; }
    Statement check_constraints() const override {
        return {"SET CONSTRAINTS ALL IMMEDIATE", {}, {}};
    }
    std::pair<std::string, std::string> each_of_list(std::string_view type) const override {
        const CatalogColumn column{"", std::string(type)};
        return {"SELECT unnest(CAST(", " AS " + postgres_any_length(&column) + "[]))"};
    }
    std::string drop_schema(std::string_view name) const override {
        return Dialect::drop_schema(name) + " CASCADE";
    }
    Statement announce() const override {
        return {"SELECT pg_notify($1, $2)", {Parameter::channel, Parameter::group}, {}};
    }
    Statement listen(std::string_view channel) const override {
        return {"LISTEN " + quote(channel), {}, {}};
    }
    Statement time_limits(ClaimStrategy strategy) const override;
    std::string grant_to_look(const Table& table) const override {
        return table.schema().empty() ? "" : "GRANT USAGE ON SCHEMA " + quote(table.schema());
    }
    Statement missing_privileges(
        const Table& table, const Catalog& catalog, std::string_view dead_letter) const override {
        return postgres_missing_privileges(*this, table, catalog, dead_letter);
    }
    std::vector<std::string> type_problems(
        const Table& table, const Catalog& catalog) const override {
        return postgres_type_problems(table, catalog);
    }
    std::string index_ddl(const Table& table, const IndexParts& index) const override;
    std::vector<std::string> init_ddl(const InitOptions& options) const override;

private:
    Statement dead_letter_to_table(
        const Table& table, const Catalog& catalog, std::string_view destination) const;
    Statement unlock() const;
};

// Row locks are held by an idle transaction, advisory locks by an idle session. Older servers
// return no row for settings that they lack.
Statement Postgres::time_limits(ClaimStrategy strategy) const {
    if (strategy == ClaimStrategy::lease) return {};
    const std::string names = strategy == ClaimStrategy::advisory
                                  ? "'idle_session_timeout'"
                                  : "'idle_in_transaction_session_timeout', 'transaction_timeout'";
    return {
        "SELECT name, setting || ' ' || unit FROM pg_settings WHERE setting <> '0' AND name IN (" +
            names + ") ORDER BY name",
        {},
        {}};
}

// If the move would lose data, the statement fails, which rolls back the delete. Plain SQL cannot
// raise an error, so the statement casts the error message to integer.
Statement Postgres::dead_letter_to_table(
    const Table& table, const Catalog& catalog, std::string_view destination) const {
    const SqlBuilder builder(*this, table);
    const auto [names, values] = builder.moved(catalog);
    const std::string list = joined(names, ", ");
    Writer text(*this);
    text << "WITH rowq_gone AS (DELETE FROM " << builder.table();
    builder.where_row(text);
    text << " RETURNING " << list << "), rowq_moved AS (INSERT INTO " << quote_table(destination)
         << " (" << list << ") OVERRIDING SYSTEM VALUE SELECT " << joined(values, ", ")
         << " FROM rowq_gone RETURNING 1) SELECT CASE WHEN NOT " << builder.same_columns(catalog)
         << " THEN CAST(concat('rowq: ', " << literal(builder.table())
         << ", ' changed its columns during the move') AS integer)"
            " WHEN NOT EXISTS (SELECT 1 FROM rowq_moved) THEN CAST(concat('rowq: ', "
         << literal(quote_table(destination))
         << ", ' did not store the moved row; check its triggers and rules') AS integer) END"
            " FROM rowq_gone";
    return text.done();
}

Statement Postgres::unlock() const {
    Writer text(*this);
    text << "SELECT pg_advisory_unlock(" << Parameter::lock << ")";
    return text.done();
}

Statements Postgres::statements(
    const Table& table, const Catalog& catalog, std::string_view dead_letter) const {
    const SqlBuilder builder(*this, table);
    Statements s;
    add_postgres_claims(s, *this, table, catalog);
    s.ack = builder.ack();
    s.retry = builder.retry();
    s.retry_after = builder.retry_after();
    s.release = builder.release();
    s.release_later = builder.release_later();
    s.look = table.locks_separately() ? builder.look(postgres_keep_row) : builder.look();
    s.unfinished = builder.of_subscription(dead_letter).unfinished("");
    s.due_groups = postgres_due_groups(*this, table, catalog, dead_letter);
    if (table.all_groups()) add_postgres_groups(s, *this, table, catalog, dead_letter);
    if (!dead_letter.empty())
        s.dead_letter.push_back(
            table.moves_dead_letters_to_queue()
                ? builder.dead_letter_to_queue()
                : dead_letter_to_table(table, catalog, dead_letter));
    if (table.strategy() == ClaimStrategy::lease) {
        s.ack_many = postgres_ack_many(*this, table, catalog);
        s.renew = postgres_renew(*this, table, catalog);
        s.renewable = postgres_renewable(*this, table, catalog);
    }
    if (table.strategy() == ClaimStrategy::advisory)
        s.unlock = table.key_lock().unlock.empty()
                       ? unlock()
                       : custom_unlock(*this, table.key_lock().unlock, "bigint");
    return s;
}

std::string Postgres::index_ddl(const Table& table, const IndexParts& index) const {
    return "CREATE INDEX IF NOT EXISTS " +
           quote(index_name(table.relation(), index.ending, max_name)) + " ON " +
           quote_table(table.name()) + " " + index.columns +
           (index.predicate.empty() ? "" : " WHERE " + index.predicate);
}

// A low fillfactor leaves room for HOT updates, which avoid index writes. Lease claims update all
// rows of a page at once, so they use 50: that halves their cost without using more space overall.
// Autovacuum runs often because every job leaves dead tuples.
std::vector<std::string> Postgres::init_ddl(const InitOptions& options) const {
    const Table table(init_description(options));
    std::string text = "CREATE TABLE IF NOT EXISTS " + quote_table(options.table) +
                       " (\n"
                       "    id bigint GENERATED BY DEFAULT AS IDENTITY PRIMARY KEY,\n"
                       "    queue text NOT NULL DEFAULT 'default',\n"
                       "    priority integer NOT NULL DEFAULT 0,\n"
                       "    retry_after timestamptz NOT NULL DEFAULT clock_timestamp(),\n"
                       "    attempt integer NOT NULL DEFAULT 1,\n";
    if (options.strategy == ClaimStrategy::lease) text += "    locked_until timestamptz,\n";
    text += "    headers jsonb NOT NULL DEFAULT '{}',\n"
            "    payload text NOT NULL,\n"
            "    created_at timestamptz NOT NULL DEFAULT clock_timestamp()\n"
            ") WITH (fillfactor = ";
    text += options.strategy == ClaimStrategy::lease ? "50" : "70";
    text += ", autovacuum_vacuum_scale_factor = 0.02,"
            " autovacuum_vacuum_threshold = 1000, autovacuum_analyze_scale_factor = 0.02,"
            " autovacuum_vacuum_cost_delay = 0)";
    std::vector<std::string> statements{std::move(text), claim_index_ddl(table)};
    if (options.announces) statements.push_back(postgres_announcing_ddl(*this, options.table));
    return statements;
}

} // namespace

const Dialect& postgres_dialect() {
    static const Postgres dialect;
    return dialect;
}

} // namespace rowq::detail::sql
