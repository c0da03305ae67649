// PostgreSQL: selects due rows in claim order through range scans of the claim index.
#pragma once

#include "sql/sql_builder.hpp"

#include <string>
#include <string_view>

namespace rowq::detail::sql {

// Writes a SELECT of the first `limit` due rows with the `locking` clause. The query reads index
// ranges in order and stops when it has enough rows.
class PostgresDueRows {
public:
    PostgresDueRows(const Dialect& dialect, const Table& table, const Catalog& catalog);

    // Selects from the start of the queue. If the index allows it, the query avoids scanning
    // delayed rows of more urgent priorities.
    void first(Writer& text, std::string_view columns, std::string_view locking) const;

    // Selects the rows after a cursor. Requires has_places(): priority must not be nullable.
    void behind(Writer& text, std::string_view columns, std::string_view locking) const;
    [[nodiscard]] bool has_places() const noexcept { return !loose_priority_; }

private:
    void all_priorities(Writer& text) const;
    void behind_undated(Writer& text, std::string_view columns, std::string_view locking) const;

    const Table& table_;
    const Catalog& catalog_;
    SqlBuilder builder_;
    bool loose_priority_ = false; // the priority column is nullable
    bool by_priority_ = false;
};

} // namespace rowq::detail::sql
