// Smart pointers for MySQL connections, results and statements.
#pragma once

#include "core/foundation/base/unique_handle.hpp"

#include <mysql.h>

namespace rowq::detail::db {

using MysqlHandle = UniqueHandle<MYSQL, mysql_close>;
using MysqlRows = UniqueHandle<MYSQL_RES, mysql_free_result>;
using MysqlStatement = UniqueHandle<MYSQL_STMT, mysql_stmt_close>;

} // namespace rowq::detail::db
