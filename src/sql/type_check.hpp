// Checks that column types suit their roles, on databases with strict column types.
#pragma once

#include "sql/catalog.hpp"
#include "table/description.hpp"

#include <initializer_list>
#include <string>
#include <string_view>
#include <vector>

namespace rowq::detail::sql {

class TypeCheck {
public:
    using Types = std::initializer_list<std::string_view>;

    TypeCheck(const Table& table, const Catalog& catalog) : table_(table), catalog_(catalog) {}

    // Requires one of `types`, ignoring length and precision. `words` describes the accepted types
    // in the error message.
    void need(Role role, Types types, std::string_view words);
    // Like need(), but length and precision must match too.
    void need_exactly(Role role, Types types, std::string_view words);
    void need_nullable(Role role);
    void need_not_null(Role role);

    std::vector<std::string> problems; // one message per failed check

private:
    [[nodiscard]] const CatalogColumn* find(Role role) const;
    void add(
        const CatalogColumn& column, Role role, std::string_view found, std::string_view words);

    const Table& table_;
    const Catalog& catalog_;
};

} // namespace rowq::detail::sql
