// Generates one database's SQL from a table description. Dialects are stateless and do no I/O.
#pragma once

#include "core/model/table/description.hpp"
#include "core/storage/db/database_kind.hpp"
#include "core/storage/sql/claims/plan.hpp"
#include "core/storage/sql/schema/catalog.hpp"

#include <rowq/value.hpp>

#include <cstddef>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace rowq::detail::sql {

class Sql;
struct TableSql;

struct Version {
    int major = 0;
    int minor = 0;
};

struct IndexParts {
    std::string suffix;    // appended to the table name to form the index name
    std::string columns;   // "(queue, id)"
    std::string predicate; // WHERE clause, if partial indexes are supported; may be empty
};

// The change for which a statement locks a row. Only one that deletes the row or changes a unique
// key has to wait for the transactions that refer to the row through a foreign key.
enum class RowChange : std::uint8_t { keeps_keys, removes_key };

// Database-specific SQL fragments for bulk changes by id.
struct BulkSyntax {
    std::string_view before; // follows the id column
    Parameter rows;          // `ids` for a list, or `id` to run the statement once per row
    std::string_view after;
    std::string_view override_ids; // clause that lets an insert override a generated id
};

// The SQL before and after a list parameter that together mean "is not in this list".
struct ListSyntax {
    std::string_view before;
    std::string_view after;
};

// The SQL around an expression that converts between binary UUIDs and their text.
struct BinaryUuidSyntax {
    ListSyntax to_text;   // around a column
    ListSyntax from_list; // around a list parameter; the result fits inside "IN (..)"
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
    bool loose_scan = false;          // SELECT DISTINCT can jump from one value to the next
    bool nulls_last = false;          // NULL sorts after all other values
    // With stale statistics, the planner may scan another index and apply a key or a list of keys
    // only as a filter. An ORDER BY, or a lateral join for each key, forces the lookup.
    bool may_filter_keys = false;
    // A lookup in a unique index ends at the first match, although an old snapshot may show two.
    bool stops_at_first_match = false;
    bool recursive_skip_scan = false; // a recursive query can jump from one value to the next
    bool unbounded_text = false;      // a text column without a length can be indexed
    bool concurrent_builds = false;   // CREATE INDEX CONCURRENTLY
};

// What a database can do. Code that differs between databases asks for the capability that it depends
// on, so that the condition gives the reason, and a new dialect gets the right branch.
struct Capabilities {
    // An insert returns its ids through RETURNING. Otherwise the driver reports the first
    // auto-increment id, and Dialect::id_step() selects the increment between ids.
    bool insert_returning = false;
    // An insert can skip or update conflicting rows with ON CONFLICT. Otherwise a conflict fails the
    // statement, unless it has IGNORE or ON DUPLICATE KEY UPDATE.
    bool on_conflict = false;
    bool default_values = false; // INSERT .. DEFAULT VALUES

    // One transaction writes at a time, and it sees all commits. So there are no row locks, and a
    // second connection cannot get around a lock.
    bool single_writer = false;
    bool key_share_locks = false; // FOR KEY SHARE keeps a row from being deleted, but not updated
    // Rows that an insert's subquery reads cannot change before the commit, even without FOR SHARE.
    bool inserts_lock_their_reads = false;
    bool reads_may_lock = false; // at SERIALIZABLE, a plain SELECT waits for row locks
    bool has_own_clock = false;  // its time may differ from this host's

    // Any column can hold a value of any type. Integers have 64 bits, and a JSON column returns a
    // document such as 7 as a number.
    bool dynamic_types = false;
    bool checks_parameter_range = false; // comparing a column with too large a number is an error
    bool caches_ids = false; // each session may draw several ids of a sequence in advance
    bool folds_text = false; // default collations ignore case and trailing spaces
    bool compares_enums_as_text = false; // although it sorts them by their position
    bool reuses_row_ids = false;         // unless sqlite_master shows AUTOINCREMENT for the table
    Timestamp last_timestamp = Timestamp::max(); // the end of the column type `timestamp`
};

class Dialect {
public:
    virtual ~Dialect() = default;

    [[nodiscard]] virtual std::string_view name() const noexcept = 0; // "PostgreSQL"

    [[nodiscard]] virtual Capabilities capabilities() const noexcept = 0;
    [[nodiscard]] virtual Syntax syntax() const noexcept = 0;
    [[nodiscard]] virtual IndexFeatures index_features() const noexcept = 0;

    // The minimum server version that supports all generated statements.
    [[nodiscard]] virtual Version min_server_version() const noexcept = 0;

    // Quotes an identifier, preserving case. Throws `invalid_config` if it is too long.
    [[nodiscard]] virtual std::string quote(std::string_view name) const = 0;
    // Quotes "table" or "schema.table". Throws `invalid_config` for three or more parts.
    [[nodiscard]] std::string quote_table(std::string_view name) const;

    // Returns an error message if the isolation level is unsupported, otherwise an empty string.
    [[nodiscard]] virtual std::string_view isolation_problem(Isolation) const noexcept {
        return {};
    }
    // Selects the name of the default isolation level that the application's own transactions use.
    // Empty if that level does not matter to rowq.
    [[nodiscard]] virtual std::optional<Statement> default_isolation() const { return {}; }

    // Builds all statements of a subscription. `dead_letter` names a queue if the table has a queue
    // column, otherwise a table. It is empty if there is none or custom SQL replaces a table move.
    [[nodiscard]] virtual QueuePlan plan(
        const TableSpec& table, const Catalog& catalog, std::string_view dead_letter) const = 0;

    // Converts an insert's placeholders to the native syntax, so that other clients can run it.
    [[nodiscard]] virtual std::string with_native_placeholders(std::string statement) const {
        return statement;
    }

    // The catalog queries whose results read_catalog() parses.
    [[nodiscard]] virtual Statement catalog_columns(const TableSpec& table) const = 0;
    [[nodiscard]] virtual Statement catalog_indexes(const TableSpec& table) const = 0;
    // Selects the unique indexes that cover all rows, sorted by name: the index and one of its
    // columns per row. The column is NULL for an expression.
    [[nodiscard]] virtual Statement catalog_unique_keys(const TableSpec& table) const = 0;
    // Selects "partitioned", "parent" or "view" (see TableKind), or no row for a plain table.
    // Only MySQL reports views: elsewhere their columns are nullable, which rules out an id.
    [[nodiscard]] virtual std::optional<Statement> catalog_kind(const TableSpec&) const {
        return {};
    }
    // Whether the statements can fail on an ambiguous id; see Catalog::ids_may_repeat.
    [[nodiscard]] virtual bool checks_ids() const noexcept { return false; }
    // Selects the tables with a foreign key to this one, if the lock that such a key takes on a
    // row conflicts with rowq's own row locks.
    [[nodiscard]] virtual std::optional<Statement> conflicting_references(const TableSpec&) const {
        return {};
    }

    // Encodes a list of ids, or of their lease tokens, as one text parameter.
    [[nodiscard]] virtual std::string list_of(std::span<const Id> ids) const = 0;
    [[nodiscard]] virtual std::string list_of(
        std::span<const Id> ids, std::span<const Timestamp> tokens,
        const TimeEncoding& encoding) const = 0;

    [[nodiscard]] virtual BinaryUuidSyntax binary_uuid_syntax() const noexcept = 0;

    // Selects the server's current time. Empty if the database uses this host's clock.
    [[nodiscard]] virtual std::optional<Statement> server_clock() const { return {}; }

    // Returns a row if the server is read-only. Empty for a database without a server.
    [[nodiscard]] virtual std::optional<Statement> read_only() const { return {}; }
    // Selects a user with an open session of rowq whose new sessions are read-only, if there is one.
    [[nodiscard]] virtual std::optional<Statement> read_only_user() const { return {}; }

    // Selects a row if the table has row-level security. Its value is a sentence about the policies that may
    // hide rows from this session, or NULL if there are none.
    [[nodiscard]] virtual std::optional<Statement> row_security(const TableSpec&) const {
        return {};
    }

    // Updates the table's planner statistics if they describe a nearly empty table that has since
    // filled up. Empty if the database's plans do not depend on that.
    [[nodiscard]] virtual std::optional<Statement> analyze_if_stale(const TableSpec&) const {
        return {};
    }

    // Checks deferred constraints before the commit. Empty if the dialect has no such statement.
    [[nodiscard]] virtual std::optional<Statement> check_constraints() const { return {}; }

    // Notifies a channel's listeners that a queue has new jobs. Empty if the database has no
    // notifications.
    [[nodiscard]] virtual std::optional<Statement> notify() const { return {}; }
    // Selects the channel that notify() uses for the table's qualified name, whether or not `table` is that.
    [[nodiscard]] virtual std::optional<Statement> select_channel(
        std::string_view /*table*/) const {
        return {};
    }
    [[nodiscard]] virtual std::optional<Statement> listen(std::string_view /*channel*/) const {
        return {};
    }
    [[nodiscard]] virtual std::optional<Statement> unlisten() const { return {}; } // all channels

    // Selects the name and value of each enabled timeout that would end a session while it holds a
    // row lock or advisory lock. Empty if there is nothing to check.
    [[nodiscard]] virtual std::optional<Statement> session_timeouts(ClaimStrategy) const {
        return {};
    }

    // The GRANT needed to look up the table in its schema. Empty if none is needed.
    [[nodiscard]] virtual std::string schema_usage_grant(const TableSpec&) const { return {}; }

    // Selects GRANT statements for the privileges that the subscription needs and the user lacks.
    // Empty if the dialect does not check privileges.
    [[nodiscard]] virtual std::optional<Statement> missing_privileges(
        const TableSpec&, const Catalog&, std::string_view /*dead_letter*/) const {
        return {};
    }

    // Returns one message per unsuitable column, naming the column, its type and the required type.
    [[nodiscard]] virtual std::vector<std::string> type_problems(
        const TableSpec& table, const Catalog& catalog) const = 0;

    // Selects one message, including the fix, for each server setting or table property that would
    // break rowq's guarantees. Empty if there is nothing to check.
    [[nodiscard]] virtual std::optional<Statement> unsafe_settings(
        const TableSpec&, std::string_view /*dead_letter*/) const {
        return {};
    }

    // Returns warnings about a schema that works but could be better, each with the DDL to fix it.
    // Missing indexes are left to index_advice().
    [[nodiscard]] virtual std::vector<std::string> schema_warnings(
        const TableSpec&, const Catalog&) const {
        return {};
    }

    [[nodiscard]] virtual std::string index_ddl(
        const TableSpec& table, const IndexParts& index) const = 0;

    // Selects the first existing schema of the search path. Only PostgreSQL supports it.
    [[nodiscard]] static std::string select_current_schema() { return "SELECT current_schema()"; }
    // DDL to create a schema, and to drop it with all its contents. Not supported by SQLite.
    [[nodiscard]] std::string create_schema(std::string_view name) const {
        return "CREATE SCHEMA " + quote(name);
    }
    [[nodiscard]] virtual std::string drop_schema(std::string_view name) const {
        return "DROP SCHEMA " + quote(name);
    }

    // Selects whether a column's collation ignores case, and whether it ignores trailing
    // spaces. Empty if that is not checked.
    [[nodiscard]] virtual std::optional<Statement> select_collation(const TableSpec&, Role) const {
        return {};
    }

    // A condition that no other session holds the advisory lock of a row's key. It may take that
    // lock until the transaction ends. Empty if the database has no advisory locks.
    [[nodiscard]] virtual std::string advisory_key_is_free(const TableSql&) const { return {}; }

    // The weakest locking clause that is enough for `change`, such as " FOR UPDATE". Empty if the
    // database has no row locks.
    [[nodiscard]] virtual std::string_view row_lock(RowChange change) const noexcept = 0;

    // An expression that renders any value of `column`, including NULL, as text that does not
    // depend on the session's settings.
    [[nodiscard]] virtual std::string stable_text(const std::string& column) const {
        return "COALESCE(CAST(" + column + " AS " + std::string(text_type()) + "), '')";
    }

    // An expression for the errors column `column` with Parameter::error_entry appended.
    [[nodiscard]] virtual Sql appended_error(const std::string& column) const = 0;

    // An expression for the text `key` of the last entry in the errors column `column`, or NULL.
    [[nodiscard]] virtual std::string last_failure(
        const std::string& column, std::string_view key) const = 0;

    // Converts text so that comparisons ignore its collation.
    [[nodiscard]] virtual Sql exact_text(const Sql& text) const;
    // The condition that `part` occurs in `whole`.
    [[nodiscard]] virtual Sql contains(const Sql& whole, const Sql& part) const;
    // Converts text to its bytes in UTF-8.
    [[nodiscard]] virtual Sql bytes_of(const Sql& text) const;
    // The condition that `part` occurs in `bytes`, which need not be text. Only the letters A to Z match in
    // either case, so that the result depends on no collation.
    [[nodiscard]] virtual Sql contains_in_any_case(
        const Sql& bytes, std::string_view part) const = 0;
    // The same for a text.
    [[nodiscard]] virtual Sql text_contains_in_any_case(
        const Sql& text, std::string_view part) const;
    // The rule of every search by an operator: `whole` has one of the spellings_in_json() of `part`, in any case.
    [[nodiscard]] Sql mentions(const Sql& whole, bool is_binary, std::string_view part) const;

    [[nodiscard]] virtual BulkSyntax bulk_syntax() const noexcept = 0;

    [[nodiscard]] virtual ListSyntax not_listed() const noexcept = 0;
    // Follows a text to make its comparison sensitive to case and accents.
    [[nodiscard]] virtual std::string_view exact_collation() const noexcept { return ""; }
    // Like not_listed(), for a list that has the type of the id column.
    [[nodiscard]] virtual ListSyntax id_not_listed() const noexcept { return not_listed(); }
    // Whether a "not in this list" condition costs a lookup per row even if the list is NULL.
    [[nodiscard]] virtual bool probes_empty_lists() const noexcept { return false; }

    // A marker after a list's placeholder that tells the driver how to write the elements for a
    // column of this type. Only MySQL and MariaDB use one: "u" for unsigned bigint.
    [[nodiscard]] virtual std::string_view list_suffix(std::string_view) const noexcept {
        return "";
    }

    // The SQL before and after a list parameter inside "IN (..)", for an id column of this type.
    [[nodiscard]] virtual std::pair<std::string, std::string> list_elements(
        std::string_view type) const = 0;

    // The operator that compares locked_until with a lease token.
    [[nodiscard]] virtual std::string_view token_equals() const noexcept { return " = "; }

    // An extra condition that addresses the row locked by this transaction directly, for databases
    // where an index lookup by id causes serialization conflicts. Empty if not needed.
    [[nodiscard]] virtual std::string_view locked_row_condition() const noexcept { return {}; }

    // The number of fractional digits that a timestamp column stores.
    [[nodiscard]] virtual int time_precision(const CatalogColumn&) const { return 6; }

    // Whether a time column's type reaches as far as `time`. `encoding` is that of the column.
    [[nodiscard]] bool can_store(
        const CatalogColumn& column, const TimeEncoding& encoding, Timestamp time) const;

    // An expression for a random number from 0 to at least 10^15 and at most 2^62.
    [[nodiscard]] virtual std::string_view random_integer() const noexcept = 0;

    // The type name to use in a CAST to text.
    [[nodiscard]] virtual std::string_view text_type() const noexcept { return "text"; }

    // See Capabilities::insert_returning.
    [[nodiscard]] virtual std::optional<Statement> id_step() const { return {}; }

    // "$3" or "?3": the placeholder of the n-th parameter, counted from 1.
    [[nodiscard]] virtual std::string placeholder(std::size_t number) const = 0;
};

// Returns the dialect of a database. Callers use it instead of branching on the database kind.
[[nodiscard]] const Dialect& dialect_for(db::Kind kind);
[[nodiscard]] inline Capabilities capabilities_of(db::Kind kind) {
    return dialect_for(kind).capabilities();
}

[[nodiscard]] const Dialect& postgres_dialect();
[[nodiscard]] const Dialect& sqlite_dialect();
[[nodiscard]] const Dialect& mysql_dialect();
[[nodiscard]] const Dialect& mariadb_dialect();

} // namespace rowq::detail::sql
