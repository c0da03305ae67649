#include "operations/sql/job_locks.hpp"

namespace rowq::detail::sql {

std::optional<TableLockQueries> table_lock_queries(db::Kind kind, const TableSpec& table) {
    if (kind == db::Kind::sqlite) return std::nullopt;
    const TableSql t{dialect_for(kind), table};
    return kind == db::Kind::postgres ? postgres_table_lock_queries(t)
                                      : mysql_table_lock_queries(t);
}

std::optional<RowLockQueries> row_lock_queries(db::Kind kind, const TableSql& t) {
    if (kind == db::Kind::sqlite) return std::nullopt;
    if (kind == db::Kind::postgres) return postgres_row_lock_queries(t);
    return mysql_row_lock_queries(t, kind == db::Kind::mysql);
}

Statement select_sqlite_path() {
    return {"SELECT file FROM pragma_database_list WHERE name = 'main'"};
}

} // namespace rowq::detail::sql
