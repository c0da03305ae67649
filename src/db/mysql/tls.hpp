// Applies a connection URL's ssl_mode to a MySQL connection.
#pragma once

#include "db/mysql/url.hpp"

#include <mysql.h>

namespace rowq::detail::db {

// Configures TLS for one connection attempt. With `required` or `verified`, nothing is sent to a
// server that does not offer TLS. Must live on the connecting thread during mysql_real_connect().
class MysqlTlsSetup {
public:
    MysqlTlsSetup(MYSQL* connection, const MysqlUrl& url);
    ~MysqlTlsSetup();
    MysqlTlsSetup(const MysqlTlsSetup&) = delete;
    MysqlTlsSetup& operator=(const MysqlTlsSetup&) = delete;
};

} // namespace rowq::detail::db
