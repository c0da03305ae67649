// The SQLite dialect. Needs version 3.37 for 64-bit change counts (and 3.35 for RETURNING).
// Timestamps are stored as text in the format of base/value_conversions.hpp.
#include "sql/sql_builder.hpp"
#include "sql/sqlite/catalog.hpp"
#include "sql/sqlite/claim.hpp"
#include "sql/sqlite/lists.hpp"

#include <algorithm>
#include <utility>

namespace rowq::detail::sql {

namespace {

// Returns the pseudo-index for the table's rowid order, or null for a WITHOUT ROWID table.
const CatalogIndex* rowid_index(const Catalog& catalog) {
    const auto found =
        std::find_if(catalog.indexes.begin(), catalog.indexes.end(), [](const auto& index) {
            return index.name == "(rowid)";
        });
    return found == catalog.indexes.end() ? nullptr : &*found;
}

class Sqlite final : public Dialect {
    // SQLite does not limit name lengths, so the limit of table descriptions applies.
    static constexpr std::size_t max_name = 128;

public:
    std::string_view name() const noexcept override { return "SQLite"; }
    Syntax syntax() const noexcept override { return {.bracket_names = true}; }
    IndexFeatures index_features() const noexcept override {
        return {.partial = true, .ordered_after_null = true};
    }
    Version oldest_server() const noexcept override { return {3, 37}; }
    std::string_view lacks(Isolation level) const noexcept override {
        return level == Isolation::serializable
                   ? ""
                   : "SQLite has one writer at a time, so its only isolation level is serializable";
    }
    std::string placeholder(std::size_t number) const override {
        return "?" + std::to_string(number);
    }

    std::string quote(std::string_view name) const override {
        return quoted(name, max_name, "rowq");
    }

    std::pair<std::string, std::string> each_of_list(std::string_view) const override {
        return {"SELECT value FROM json_each(", ")"};
    }

    BulkWords bulk_words() const noexcept override {
        return {" IN (SELECT value FROM json_each(", Parameter::ids, "))", "", ""};
    }

    ListWords not_listed() const noexcept override {
        return {" NOT IN (SELECT value FROM json_each(", "))"};
    }

    Statements statements(
        const Table& table, const Catalog& catalog, std::string_view dead_letter) const override;
    Statement catalog_columns(const Table& table) const override {
        return sqlite_columns(*this, table);
    }
    Statement catalog_indexes(const Table& table) const override {
        return sqlite_indexes(*this, table);
    }
    std::string list_of(std::span<const Id> ids) const override { return sqlite_list(ids); }
    std::string list_of(std::span<const Id>, std::span<const Timestamp> tokens) const override {
        return sqlite_list(tokens);
    }
    Statement server_clock() const override { return {}; }
    Statement time_limits(ClaimStrategy) const override { return {}; }
    std::string grant_to_look(const Table&) const override { return {}; }
    Statement missing_privileges(const Table&, const Catalog&, std::string_view) const override {
        return {};
    }
    std::vector<std::string> type_problems(
        const Table& table, const Catalog& catalog) const override {
        return sqlite_type_problems(table, catalog);
    }
    std::string index_ddl(const Table& table, const IndexParts& index) const override;
    std::vector<std::string> init_ddl(const InitOptions& options) const override;

private:
    std::string readable_id(const Table& table, const Catalog& catalog) const;
    Statement unreadable(
        const SqlBuilder& builder, const Catalog& catalog, std::string_view readable) const;
    Statement renew(const Table& table) const;
};

// Returns the condition that excludes rows with undecodable ids. Empty if the id is the rowid,
// which is always an integer.
std::string Sqlite::readable_id(const Table& table, const Catalog& catalog) const {
    const auto* rowid = rowid_index(catalog);
    if (rowid != nullptr && rowid->columns.front() == table.column(Role::id)) return {};
    return "rowq_is_id(" + quote(table.column(Role::id)) + ")";
}

Statement Sqlite::unreadable(
    const SqlBuilder& builder, const Catalog& catalog, std::string_view readable) const {
    if (readable.empty()) return {};
    Writer text(*this);
    text << "SELECT count(*) OVER (), " << (rowid_index(catalog) == nullptr ? "NULL" : "rowid")
         << " FROM " << builder.table();
    builder.due(text, " WHERE ", std::string("NOT ").append(readable));
    text << " LIMIT 5";
    return text.done();
}

// The lists are materialised, or one would be parsed again for each element of the other.
Statement Sqlite::renew(const Table& table) const {
    const SqlBuilder builder(*this, table);
    const std::string id = builder.column(Role::id), lease = builder.column(Role::locked_until);
    Writer text(*this);
    text << "WITH rowq_ids AS MATERIALIZED (SELECT key, value FROM json_each(" << Parameter::ids
         << ")), rowq_tokens AS MATERIALIZED (SELECT key, value FROM json_each("
         << Parameter::tokens << ")) UPDATE " << builder.table() << " SET " << lease << " = "
         << Parameter::expiry << " WHERE (" << id << ", " << lease
         << ") IN (SELECT i.value, t.value FROM rowq_ids AS i JOIN rowq_tokens AS t"
            " ON t.key = i.key) RETURNING "
         << id << ", " << lease;
    return text.returns({Output::id, Output::token}).done();
}

Statements Sqlite::statements(
    const Table& table, const Catalog& catalog, std::string_view dead_letter) const {
    const SqlBuilder builder(*this, table, catalog, true);
    const SqlBuilder all = builder.of_subscription(dead_letter);
    Statements s;
    s.ack = builder.ack();
    s.retry = builder.retry();
    s.retry_after = builder.retry_after();
    s.release = builder.release();
    s.release_later = builder.release_later();
    s.look = builder.look();
    const std::string readable = readable_id(table, catalog);
    s.unfinished = all.unfinished(readable);
    Writer groups(*this);
    groups << "SELECT key AS rowq_number, value AS rowq_group FROM json_each(" << Parameter::ids
           << ")";
    s.due_groups = all.due_groups(std::move(groups), readable);
    s.unreadable = unreadable(all, catalog, readable);
    if (!dead_letter.empty()) {
        if (table.moves_dead_letters_to_queue())
            s.dead_letter.push_back(builder.dead_letter_to_queue());
        else
            s.dead_letter = builder.dead_letter_to_table(catalog, dead_letter);
    }
    add_sqlite_claim(s, *this, table, catalog, readable, dead_letter);
    if (table.strategy() == ClaimStrategy::lease) s.renew = renew(table);
    return s;
}

std::string Sqlite::index_ddl(const Table& table, const IndexParts& index) const {
    const std::string schema = table.schema().empty() ? "" : quote(table.schema()) + ".";
    return "CREATE INDEX IF NOT EXISTS " + schema +
           quote(index_name(table.relation(), index.ending, max_name)) + " ON " +
           quote(table.relation()) + " " + index.columns +
           (index.predicate.empty() ? "" : " WHERE " + index.predicate);
}

// AUTOINCREMENT prevents id reuse, so a late worker cannot settle a different job.
std::vector<std::string> Sqlite::init_ddl(const InitOptions& options) const {
    const std::string now = "(strftime('%Y-%m-%d %H:%M:%f000', 'now'))";
    std::string text = "CREATE TABLE IF NOT EXISTS " + quote_table(options.table) +
                       " (\n"
                       "    id INTEGER PRIMARY KEY AUTOINCREMENT,\n"
                       "    queue TEXT NOT NULL DEFAULT 'default',\n"
                       "    priority INTEGER NOT NULL DEFAULT 0,\n"
                       "    retry_after TEXT NOT NULL DEFAULT " +
                       now +
                       ",\n"
                       "    attempt INTEGER NOT NULL DEFAULT 1,\n";
    if (options.strategy == ClaimStrategy::lease) text += "    locked_until TEXT,\n";
    text += "    headers TEXT NOT NULL DEFAULT '{}',\n"
            "    payload TEXT NOT NULL,\n"
            "    created_at TEXT NOT NULL DEFAULT " +
            now + "\n)";
    return {std::move(text), claim_index_ddl(Table(init_description(options)))};
}

} // namespace

const Dialect& sqlite_dialect() {
    static const Sqlite dialect;
    return dialect;
}

} // namespace rowq::detail::sql
