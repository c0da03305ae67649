// Turns a table description into the statements of one database. Pure: no connection, no state.
#pragma once

#include "db/kind.hpp"
#include "sql/catalog.hpp"
#include "sql/statement.hpp"
#include "table/description.hpp"

#include <rowq/value.hpp>

#include <cstddef>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace rowq::detail::sql {

// What a publisher gives beside the payload; the rest is left to the database where the column is generated.
struct InsertShape {
    bool priority = false;
    bool due_at = false;
    bool headers = false;
    bool partition_key = false;
};

// What a call gives once, for all of its rows.
[[nodiscard]] constexpr bool same_in_all_rows(Parameter parameter) noexcept {
    return parameter == Parameter::group || parameter == Parameter::priority ||
           parameter == Parameter::headers || parameter == Parameter::partition_key;
}

// What an insert gives to which column, in the order of its parameters.
struct WrittenColumn {
    std::string_view name;
    Parameter value;
};
[[nodiscard]] std::vector<WrittenColumn> written_columns(
    const Table& table, const InsertShape& shape);

// The recommended table, for people who start from nothing.
struct InitOptions {
    std::string table = "rowq_jobs";
    ClaimStrategy strategy = ClaimStrategy::lease;
    std::string lock_key = {}; // advisory lock form only
    bool announces = false;    // rows that plain SQL writes; where there is Dialect::announce()
};

struct Version {
    int major = 0;
    int minor = 0;
};

struct IndexParts {
    std::string ending;    // of the name, behind the table's
    std::string columns;   // "(queue, id)"
    std::string predicate; // of a partial index, where the server knows them; empty: none
};

// What differs from database to database where many rows are changed by their ids.
struct BulkWords {
    std::string_view before; // behind the id's column
    Parameter rows;          // ids: a list; id: one, and the statement is sent for each
    std::string_view after;
    std::string_view locking;     // each row that nobody else has locked
    std::string_view keeping_ids; // of an insert that gives the id, though the database would
};

// What stands around a list of texts that an expression before it is none of.
struct ListWords {
    std::string_view before;
    std::string_view after;
};

// The lexical rules that differ between databases, for scanning custom SQL.
struct Syntax {
    bool hash_comments = false;     // "# text"
    bool dashes_need_space = false; // "1--1" is arithmetic
    bool nested_comments = false;
    bool dollar_quotes = false;  // $tag$text$tag$
    bool escape_strings = false; // E'it\'s'
    bool bracket_names = false;  // [name]
};

// How a database's indexes can exclude finished rows, and how statements select an index.
struct IndexFeatures {
    bool partial = false;             // CREATE INDEX .. WHERE
    bool ordered_after_null = false;  // an index on (a, b) serves "WHERE a IS NULL ORDER BY b"
    bool hints = false;               // statements name their index with FORCE INDEX
    bool prefers_primary_key = false; // for ORDER BY id, even over a partial index on (queue, id)
};

class Dialect {
public:
    virtual ~Dialect() = default;

    [[nodiscard]] virtual std::string_view name() const noexcept = 0; // "PostgreSQL"

    [[nodiscard]] virtual Syntax syntax() const noexcept = 0;
    [[nodiscard]] virtual IndexFeatures index_features() const noexcept = 0;

    // The oldest server that knows all of the statements.
    [[nodiscard]] virtual Version oldest_server() const noexcept = 0;

    // A name as the server takes it: quoted, case kept. Throws `invalid_config` for one longer than the server's limit.
    [[nodiscard]] virtual std::string quote(std::string_view name) const = 0;
    // The same for "table" and "schema.table"; three parts are refused.
    [[nodiscard]] std::string quote_table(std::string_view name) const;

    // Why the database has no such level, and which it has; empty: it has it.
    [[nodiscard]] virtual std::string_view lacks(Isolation) const noexcept { return {}; }
    // One row, one column: the level of the user's own transactions, in words. Empty where it means nothing to ours.
    [[nodiscard]] virtual Statement default_isolation() const { return {}; }

    // dead_letter: a group where the table has groups, else a table; empty: none declared.
    [[nodiscard]] virtual Statements statements(
        const Table& table, const Catalog& catalog, std::string_view dead_letter) const = 0;

    // Returns the rows' ids in their order. Parameters in the order of the text, row by row: roles, then in row mode `id` and `data` for each
    // column that is not generated, in the order of the description. Of several rows, each must have some; those behind the first have only
    // what is not the same_in_all_rows().
    [[nodiscard]] Statement insert(
        const Table& table, const InsertShape& shape, std::size_t rows = 1) const;
    // A statement without rowq's own marks, for other programs to send.
    [[nodiscard]] virtual std::string plain(std::string statement) const { return statement; }

    // Rows for read_catalog().
    [[nodiscard]] virtual Statement catalog_columns(const Table& table) const = 0;
    [[nodiscard]] virtual Statement catalog_indexes(const Table& table) const = 0;

    // Many ids, or their tokens, as the text of one parameter.
    [[nodiscard]] virtual std::string list_of(std::span<const Id> ids) const = 0;
    [[nodiscard]] virtual std::string list_of(
        std::span<const Id> ids, std::span<const Timestamp> tokens) const = 0;

    // One row, one column: the server's clock. Empty where it is the clock of this host.
    [[nodiscard]] virtual Statement server_clock() const = 0;

    // Returns a row if the server is read-only. Empty for a database without a server.
    [[nodiscard]] virtual Statement read_only() const { return {}; }

    // Finds out before the commit what it would be refused for. Empty where nothing is left until then.
    [[nodiscard]] virtual Statement check_constraints() const { return {}; }

    // Tells all who listen to a channel that rows of a group have entered. Empty where the server passes nothing on.
    [[nodiscard]] virtual Statement announce() const { return {}; }
    [[nodiscard]] virtual Statement listen(std::string_view /*channel*/) const { return {}; }

    // Rows of name and value: settings under which the server ends sessions that hold a row or key for long. Empty where there are none.
    [[nodiscard]] virtual Statement time_limits(ClaimStrategy strategy) const = 0;

    // The GRANT without which the server does not even look for the table. Empty where it always looks.
    [[nodiscard]] virtual std::string grant_to_look(const Table& table) const = 0;

    // Rows of one text: the GRANTs for what the user may not do and a subscription's statements do. Empty where the database knows no rights.
    [[nodiscard]] virtual Statement missing_privileges(
        const Table& table, const Catalog& catalog, std::string_view dead_letter) const = 0;

    // Problems of the described columns' types, one line each, naming column, type and what is needed.
    [[nodiscard]] virtual std::vector<std::string> type_problems(
        const Table& table, const Catalog& catalog) const = 0;

    // Rows of one text: what in the server's settings and the table itself would break a promise, and how to mend it. Empty where nothing can.
    [[nodiscard]] virtual Statement obstacles(
        const Table&, std::string_view /*dead_letter*/) const {
        return {};
    }

    // What works, but not as well as it could, each with the DDL that mends it.
    [[nodiscard]] virtual std::vector<std::string> advice(
        const Table& table, const Catalog& catalog) const {
        return index_advice(table, catalog);
    }
    // The part of advice() that is about missing indexes.
    [[nodiscard]] std::vector<std::string> index_advice(
        const Table& table, const Catalog& catalog) const;

    // The DDL of an index that serves the claim order, and of one that finds what is in work of a fifo group in the lease form.
    [[nodiscard]] std::string claim_index_ddl(const Table& table) const;
    [[nodiscard]] std::string in_flight_index_ddl(const Table& table) const;
    [[nodiscard]] virtual std::string index_ddl(
        const Table& table, const IndexParts& index) const = 0;

    // DDL of the recommended table and its claim index, in order, each safe to repeat. Two runs at once may still collide on
    // PostgreSQL (unique_violation): run it again then.
    [[nodiscard]] virtual std::vector<std::string> init_ddl(const InitOptions& options) const = 0;

    // A place for tables, which goes with all that is in it. SQLite has none.
    [[nodiscard]] std::string create_schema(std::string_view name) const {
        return "CREATE SCHEMA " + quote(name);
    }
    [[nodiscard]] virtual std::string drop_schema(std::string_view name) const {
        return "DROP SCHEMA " + quote(name);
    }

    // One row a group ("" where the table is one queue): group, due, delayed, in work (NULL where the rows do not tell), done, instant of
    // the oldest due row (NULL without retry_after).
    [[nodiscard]] Statement stats(const Table& table) const;

    // Rows in claim order: id, group, state ('due', 'delayed', 'running', 'done'), attempt, instant due, payload; NULL where the role does not
    // play. state: one of these, or empty for all; 'dead' for all but the done ones of a dead letter, told in that word; throws `invalid_config`
    // for another.
    [[nodiscard]] Statement list(const Table& table, std::string_view state) const;

    // Deletes rows that were finished at `now` or before: those of `group`, or all. The table must have processed_at.
    [[nodiscard]] BulkStatements purge(const Table& table, bool of_group) const;

    // Dead rows begin anew, due at `now`: from `group` in the group `destination`, or from one table in another, whose columns are copied.
    [[nodiscard]] BulkStatements redrive(const Table& table) const;
    [[nodiscard]] BulkStatements redrive(
        const Table& from, const Table& to, const Catalog& columns) const;

    [[nodiscard]] virtual BulkWords bulk_words() const noexcept = 0;

    [[nodiscard]] virtual ListWords not_listed() const noexcept = 0;
    // Like not_listed(), for a list that has the type of the id column.
    [[nodiscard]] virtual ListWords id_not_listed() const noexcept { return not_listed(); }

    // What directly follows the placeholder of a list that is compared with a column of this type.
    [[nodiscard]] virtual std::string_view list_suffix(std::string_view) const noexcept {
        return "";
    }

    // Around a list of ids, behind IN: for an id column of that type.
    [[nodiscard]] virtual std::pair<std::string, std::string> each_of_list(
        std::string_view type) const = 0;

    // Between a lease's column and its token.
    [[nodiscard]] virtual std::string_view token_equals() const noexcept { return " = "; }

    // Of the row that the session's transaction keeps, where a look by its id would conflict with others: a further condition. Empty: none.
    [[nodiscard]] virtual std::string_view kept_row() const noexcept { return {}; }

    // What a column is cast to for its text.
    [[nodiscard]] virtual std::string_view text_type() const noexcept { return "text"; }

    // Whether an insert tells the ids that the rows got, by RETURNING. Else the driver knows the first that the server counted, and this statement
    // tells how far the next is from it.
    [[nodiscard]] virtual bool returns_rows() const noexcept { return true; }
    [[nodiscard]] virtual Statement id_step() const { return {}; }

    // "$3" or "?3": the placeholder of the n-th parameter, counted from 1.
    [[nodiscard]] virtual std::string placeholder(std::size_t number) const = 0;
};

// The description of the recommended table.
[[nodiscard]] Description init_description(const InitOptions& options);

// The one question which database it is: all that differs in statements and their values is the dialect's to say.
[[nodiscard]] const Dialect& dialect_for(db::Kind kind);

[[nodiscard]] const Dialect& postgres_dialect();
[[nodiscard]] const Dialect& sqlite_dialect();
[[nodiscard]] const Dialect& mysql_dialect();
[[nodiscard]] const Dialect& mariadb_dialect();

} // namespace rowq::detail::sql
