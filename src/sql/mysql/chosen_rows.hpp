// MySQL and MariaDB: reads the rows that a custom claim query has chosen.
#pragma once

#include "sql/predicates.hpp"

namespace rowq::detail::sql {

struct MysqlChosenRows {
    Sql from; // the table, and a WHERE clause for the chosen rows that are claimable
    Sql rank; // a row's position in the query's result
};

[[nodiscard]] inline MysqlChosenRows mysql_chosen_rows(const TableSql& t) {
    const Sql list = Sql(Parameter::chosen_ids) + t.list_suffix(Role::id) + "...";
    return {
        t.name + where({t.id + " IN (" + list + ")", in_queue(t), is_claimable(t)}),
        "FIELD(" + t.id + ", " + list + ")"};
}

} // namespace rowq::detail::sql
