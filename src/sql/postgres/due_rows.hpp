// PostgreSQL: due rows in claim order, read as ranges of the index that serves it.
#pragma once

#include "sql/sql_builder.hpp"

#include <string>
#include <string_view>

namespace rowq::detail::sql {

// Writes "SELECT .." of the first `limit` due rows, each locked as `locking` says. Ranges are read one after the other, as far as it takes.
class PostgresDueRows {
public:
    PostgresDueRows(const Dialect& dialect, const Table& table, const Catalog& catalog);

    // Rows that are not due yet at a better priority are not passed over.
    void first(Writer& text, std::string_view columns, std::string_view locking) const;

    // Those behind a place in the claim order. Not where priority may be NULL.
    void behind(Writer& text, std::string_view columns, std::string_view locking) const;
    [[nodiscard]] bool has_places() const noexcept { return !loose_priority_; }

private:
    void all_priorities(Writer& text) const;
    void behind_undated(Writer& text, std::string_view columns, std::string_view locking) const;

    const Table& table_;
    const Catalog& catalog_;
    SqlBuilder builder_;
    bool loose_priority_ = false; // it may be NULL
    bool by_priority_ = false;
};

} // namespace rowq::detail::sql
