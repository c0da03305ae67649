// The MySQL and MariaDB dialect. The SQL assumes a session in which || concatenates and a backslash
// in a string is an ordinary character.
#include "base/value_conversions.hpp"
#include "db/mysql_literal.hpp"
#include "sql/mysql/catalog.hpp"
#include "sql/mysql/claim.hpp"
#include "sql/sql_builder.hpp"

#include <utility>

namespace rowq::detail::sql {

namespace {

class Mysql final : public Dialect {
    // The server allows 64 characters. rowq counts bytes, so non-ASCII names must be shorter.
    static constexpr std::size_t max_name = 64;

public:
    Mysql(std::string_view name, Version oldest, bool claims_from_a_place)
        : name_(name), oldest_(oldest), claims_from_a_place_(claims_from_a_place) {}

    std::string_view name() const noexcept override { return name_; }
    Syntax syntax() const noexcept override {
        return {.hash_comments = true, .dashes_need_space = true};
    }
    IndexFeatures index_features() const noexcept override {
        return {.ordered_after_null = true, .hints = true};
    }
    Version oldest_server() const noexcept override { return oldest_; }
    std::string placeholder(std::size_t number) const override {
        return "?" + std::to_string(number);
    }
    std::string quote(std::string_view name) const override {
        return quoted(name, max_name, name_, '`');
    }
    std::string_view text_type() const noexcept override { return "char"; }
    bool returns_rows() const noexcept override { return false; }
    Statement id_step() const override { return {"SELECT @@auto_increment_increment", {}, {}}; }
    // Bulk changes use one statement per id. With a list, the server may scan the whole table and
    // wait for every row that other sessions have locked.
    BulkWords bulk_words() const noexcept override {
        return {" = ", Parameter::id, "", " FOR UPDATE SKIP LOCKED", ""};
    }

    ListWords not_listed() const noexcept override { return {" NOT IN (", "...)"}; }

    Statements statements(
        const Table& table, const Catalog& catalog, std::string_view dead_letter) const override;
    Statement catalog_columns(const Table& table) const override {
        return mysql_columns(*this, table);
    }
    Statement catalog_indexes(const Table& table) const override {
        return mysql_indexes(*this, table);
    }
    // Turns rowq's numbered placeholders (?1) into "?". Starts at VALUES to leave names untouched.
    std::string plain(std::string statement) const override {
        auto at = statement.rfind("VALUES (");
        while ((at = statement.find('?', at)) != std::string::npos) {
            const auto end = statement.find_first_not_of("0123456789", ++at);
            statement.erase(at, end - at);
        }
        return statement;
    }
    std::string list_of(std::span<const Id> ids) const override;
    // Ids above 2^63 and partition keys are text, which IN would compare with a number as doubles.
    std::string_view list_suffix(std::string_view type) const noexcept override {
        return type.starts_with("bigint") && type.find("unsigned") != std::string_view::npos ? "u"
                                                                                             : "";
    }
    std::pair<std::string, std::string> each_of_list(std::string_view type) const override {
        return {"", std::string(list_suffix(type)) + "..."};
    }
    std::string list_of(std::span<const Id> ids, std::span<const Timestamp> tokens) const override;
    Statement read_only() const override {
        // read_only is an enumeration in newer versions of MariaDB.
        return {
            "SELECT 1 FROM DUAL WHERE CONCAT(@@read_only) NOT IN ('0', 'OFF') OR @@innodb_read_only",
            {},
            {}};
    }
    Statement server_clock() const override { return {"SELECT UTC_TIMESTAMP(6)", {}, {}}; }
    Statement time_limits(ClaimStrategy) const override { return {}; }
    std::string grant_to_look(const Table&) const override { return {}; }
    Statement missing_privileges(const Table&, const Catalog&, std::string_view) const override {
        return {};
    }
    std::vector<std::string> type_problems(
        const Table& table, const Catalog& catalog) const override {
        return mysql_type_problems(table, catalog);
    }
    Statement obstacles(const Table& table, std::string_view dead_letter) const override {
        return mysql_obstacles(*this, table, dead_letter);
    }
    std::vector<std::string> advice(const Table& table, const Catalog& catalog) const override;
    std::string index_ddl(const Table& table, const IndexParts& index) const override;
    std::vector<std::string> init_ddl(const InitOptions& options) const override;

private:
    Statement due_groups(
        const Table& table, const Catalog& catalog, std::string_view dead_letter) const;

    std::string_view name_;
    Version oldest_;
    bool claims_from_a_place_;
};

void append_id(std::string& list, const Id& id) {
    if (const auto* const number = std::get_if<std::int64_t>(&id))
        list += std::to_string(*number);
    else
        db::append_mysql_text(list, std::get<std::string>(id));
}

// Formats the ids as SQL literals. An empty list becomes NULL, because "IN ()" is invalid.
std::string Mysql::list_of(std::span<const Id> ids) const {
    std::string list;
    for (const auto& id : ids) {
        if (!list.empty()) list += ',';
        append_id(list, id);
    }
    return list.empty() ? "NULL" : list;
}

// Formats (id, token) pairs: (7,'2026-01-01 00:00:00.000000'),..
std::string Mysql::list_of(std::span<const Id> ids, std::span<const Timestamp> tokens) const {
    std::string list;
    for (std::size_t i = 0; i < ids.size(); ++i) {
        list += list.empty() ? "(" : ",(";
        append_id(list, ids[i]);
        const auto token = timestamp_text(tokens[i]);
        list.append(",'").append(token.data(), token.size()).append("')");
    }
    return list.empty() ? "(NULL,NULL)" : list;
}

Statement Mysql::due_groups(
    const Table& table, const Catalog& catalog, std::string_view dead_letter) const {
    const SqlBuilder builder(*this, table, catalog, true);
    const auto instants = builder.undated() ? Instants::any : Instants::given;
    Writer text(*this);
    if (!table.named_column().empty()) {
        const std::string group = quote(table.named_column());
        text << "SELECT DISTINCT FIELD(" << group << ", " << Parameter::ids << "...) - 1 FROM "
             << builder.pending_rows() << " WHERE " << group << " IN (" << Parameter::ids << "...)";
        builder.due_in_group(text, " AND ", "", instants);
    } else {
        text << "SELECT 0 FROM " << builder.pending_rows();
        builder.of_subscription(dead_letter).due(text, " WHERE ", "", instants);
        text << " LIMIT 1";
    }
    return text.returns({Output::seen}).done();
}

Statements Mysql::statements(
    const Table& table, const Catalog& catalog, std::string_view dead_letter) const {
    const SqlBuilder builder(*this, table, catalog, true);
    Statements s;
    add_mysql_claims(s, *this, table, catalog, dead_letter, claims_from_a_place_);
    s.ack = builder.ack();
    s.retry = builder.retry();
    s.retry_after = builder.retry_after();
    s.release = builder.release();
    s.release_later = builder.release_later();
    s.look = builder.look();
    s.unfinished = builder.of_subscription(dead_letter).unfinished("");
    s.due_groups = due_groups(table, catalog, dead_letter);
    if (!dead_letter.empty()) {
        if (table.moves_dead_letters_to_queue())
            s.dead_letter.push_back(builder.dead_letter_to_queue());
        else
            s.dead_letter = builder.dead_letter_to_table(catalog, dead_letter);
    }
    return s;
}

std::vector<std::string> Mysql::advice(const Table& table, const Catalog& catalog) const {
    auto texts = index_advice(table, catalog);
    if (!serves_claim_order(*this, table, catalog) && table.strategy() != ClaimStrategy::advisory)
        texts.front() =
            "no index serves the claim order, so a claim locks all due rows and other workers find "
            "none; add: " +
            claim_index_ddl(table);
    const auto* due =
        table.has(Role::retry_after) ? catalog.find(table.column(Role::retry_after)) : nullptr;
    if (due != nullptr && due->type.find('(') == std::string::npos)
        texts.push_back(
            "column \"" + due->name +
            "\" holds whole seconds, and delays are rounded to them; better: ALTER TABLE " +
            quote_table(table.name()) + " MODIFY " + quote(due->name) + " " + due->type + "(6)" +
            (due->nullable ? "" : " NOT NULL"));
    return texts;
}

// Ignores the predicate, because MySQL and MariaDB have no partial indexes.
std::string Mysql::index_ddl(const Table& table, const IndexParts& index) const {
    return "CREATE INDEX " + quote(index_name(table.relation(), index.ending, max_name)) + " ON " +
           quote_table(table.name()) + " " + index.columns;
}

// The binary collation makes queue names sensitive to case and accents, as on other databases. The
// index is declared inline because MySQL has no CREATE INDEX IF NOT EXISTS.
std::vector<std::string> Mysql::init_ddl(const InitOptions& options) const {
    const Table table(init_description(options));
    const auto index = SqlBuilder(*this, table).claim_index();
    std::string text = "CREATE TABLE IF NOT EXISTS " + quote_table(options.table) +
                       " (\n"
                       "    id bigint NOT NULL AUTO_INCREMENT PRIMARY KEY,\n"
                       "    queue varchar(255) NOT NULL DEFAULT 'default',\n"
                       "    priority int NOT NULL DEFAULT 0,\n"
                       "    retry_after datetime(6) NOT NULL DEFAULT (UTC_TIMESTAMP(6)),\n"
                       "    attempt int NOT NULL DEFAULT 1,\n";
    if (options.strategy == ClaimStrategy::lease) text += "    locked_until datetime(6),\n";
    text += "    headers json NOT NULL DEFAULT ('{}'),\n"
            "    payload longtext NOT NULL,\n"
            "    created_at datetime(6) NOT NULL DEFAULT (UTC_TIMESTAMP(6)),\n"
            "    INDEX " +
            quote(index_name(table.relation(), index.ending, max_name)) + " " + index.columns +
            "\n) ENGINE = InnoDB DEFAULT CHARACTER SET utf8mb4 COLLATE utf8mb4_bin";
    return {std::move(text)};
}

} // namespace

const Dialect& mysql_dialect() {
    static const Mysql dialect("MySQL", {8, 0}, false);
    return dialect;
}

const Dialect& mariadb_dialect() {
    static const Mysql dialect("MariaDB", {10, 6}, true);
    return dialect;
}

} // namespace rowq::detail::sql
