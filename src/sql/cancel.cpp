#include "sql/cancel.hpp"

#include "sql/failure_columns.hpp"
#include "sql/settlement.hpp"

namespace rowq::detail::sql {

Sql cancel_change(const TableSql& t) {
    const Sql update = "UPDATE " + t.name + " SET ";
    if (t.table.has_dead_state())
        return update + separated({set_finished(t, Status::dead), set_failure(t)}, ", ");
    if (t.table.keeps_done_jobs())
        return update + separated({set_finished(t, Status::done), set_failure(t)}, ", ");
    return "DELETE FROM " + t.name;
}

} // namespace rowq::detail::sql
