// Smart pointers for MySQL connections, results and statements.
#pragma once

#include <mysql.h>

#include <memory>

namespace rowq::detail::db {

struct CloseMysql {
    void operator()(MYSQL* connection) const noexcept { mysql_close(connection); }
};
using MysqlHandle = std::unique_ptr<MYSQL, CloseMysql>;

struct FreeMysqlRows {
    void operator()(MYSQL_RES* rows) const noexcept { mysql_free_result(rows); }
};
using MysqlRows = std::unique_ptr<MYSQL_RES, FreeMysqlRows>;

struct CloseMysqlStatement {
    void operator()(MYSQL_STMT* statement) const noexcept { mysql_stmt_close(statement); }
};
using MysqlStatement = std::unique_ptr<MYSQL_STMT, CloseMysqlStatement>;

} // namespace rowq::detail::db
