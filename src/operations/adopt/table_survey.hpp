// Collects the evidence about a table that has no description yet. Draws no conclusions about roles.
#pragma once

#include "core/engine/preflight/role_checks.hpp"
#include "core/storage/db/database.hpp"
#include "core/storage/sql/schema/catalog.hpp"

#include <set>
#include <string>
#include <vector>

namespace rowq::detail::adopt {

using Words = std::initializer_list<std::string_view>;

// What a column holds, judging by its type and values. A label is text or an enum, and a document
// is JSON or bytes.
enum class Shape : std::uint8_t { time, integer, flag, label, document, array, other };

struct ColumnEvidence : sql::CatalogColumn {
    Shape shape = Shape::other;
    std::vector<std::optional<std::string>> cells = {}; // one for each sampled row
    std::set<std::string> values = {};                  // the distinct cells
    std::size_t nulls = 0;
    std::optional<std::string> initial = {}; // a constant default, without quotes and casts
    std::vector<std::string> allowed = {};   // by an enum type or a CHECK constraint
    std::vector<std::string> compared = {};  // the values that index predicates name
    std::optional<int> max_length = {};      // by a CHECK constraint
    std::optional<preflight::AttemptBound> bound = {};
    bool unique = false;
    bool indexed = false;
    bool in_predicate = false; // of a partial index
    bool in_check = false;
    bool descends = false; // in an index whose next column ascends
    // For times. `format` is a TOML time format; empty if the unit is unknown or is not supported.
    std::string format = {};
    bool has_future = false;
    bool has_marker = false; // a value that is no real time, such as 0 or the year 9999

    // These ignore case and underscores: whether the name is one of `names`, or contains a part.
    [[nodiscard]] bool is_named(Words names) const;
    [[nodiscard]] bool hints(Words parts) const;
    // Whether the column can stay NULL until something happens to the job.
    [[nodiscard]] bool starts_null() const { return nullable && !default_value; }
    [[nodiscard]] std::string summary() const;
};

// The database's clock, or this machine's for SQLite.
[[nodiscard]] Timestamp database_time(db::Database& database);

// Only reads. The database must outlive the survey.
class TableSurvey {
public:
    // Throws Error `schema` if there is no such table or no column can serve as its id.
    TableSurvey(db::Database& database, std::string name);

    [[nodiscard]] const std::string& name() const noexcept { return name_; }
    [[nodiscard]] db::Kind kind() const noexcept { return database_.kind(); }
    [[nodiscard]] const sql::Catalog& catalog() const noexcept { return catalog_; }
    [[nodiscard]] const std::vector<ColumnEvidence>& columns() const noexcept { return columns_; }

    // Of the unique columns, the one named "id", or else the primary key, or else an auto-increment
    // column, or else the first that cannot be NULL.
    [[nodiscard]] const sql::CatalogColumn& id() const noexcept { return id_; }

    // Up to 50 distinct values, from ten times as many rows as ColumnEvidence::cells.
    [[nodiscard]] std::vector<std::string> wider_sample(const sql::CatalogColumn& column) const;
    // The other tables with a foreign key to this one.
    [[nodiscard]] std::vector<std::string> referring_tables() const;
    // A default time zone of the server that is not UTC, or "".
    [[nodiscard]] std::string local_time_zone() const;

private:
    [[nodiscard]] TableSpec described() const;
    void read_definitions();
    void read_rows();
    void classify();

    db::Database& database_;
    std::string name_;
    sql::Catalog catalog_;
    sql::CatalogColumn id_{"id", ""};
    std::vector<ColumnEvidence> columns_;
};

} // namespace rowq::detail::adopt
