// Connector/C has no equivalent of ssl_mode=required: unless certificate verification is on, it
// authenticates in clear text when the server's greeting does not offer TLS. `required` therefore
// starts with verification on, and turns it off once the client has committed to a TLS handshake.
// If the callback that does so never runs, the connection is merely verified too strictly.
#include "db/mysql/tls.hpp"

#include <cstddef>

// Exported by Connector/C, but not declared in its headers.
// The callback runs after every read and write.
extern "C" int ma_pvio_register_callback(
    my_bool add, void (*callback)(int is_write, MYSQL*, const unsigned char*, std::size_t));

namespace rowq::detail::db {

namespace {

thread_local const MYSQL* awaiting_tls_request = nullptr;

void verify_certificate(MYSQL* connection, bool verify) {
    const my_bool value = verify ? 1 : 0;
    mysql_options(connection, MYSQL_OPT_SSL_VERIFY_SERVER_CERT, &value);
}

// With verification on, the first packet written is always the request to start TLS.
void after_mysql_io(int is_write, MYSQL* connection, const unsigned char*, std::size_t) {
    if (is_write == 0 || connection != awaiting_tls_request) return;
    awaiting_tls_request = nullptr;
    verify_certificate(connection, false);
    connection->client_flag &= ~CLIENT_SSL_VERIFY_SERVER_CERT; // older Connector/C reads this
}

} // namespace

MysqlTlsSetup::MysqlTlsSetup(MYSQL* connection, const MysqlUrl& url) {
    // Registering is not thread safe, so do it before the first connection, even one without TLS.
    [[maybe_unused]] static const int registered = ma_pvio_register_callback(1, after_mysql_io);
    if (url.tls == MysqlTls::off || (url.tls == MysqlTls::preferred && url.uses_socket())) return;
    if (!url.ca_file.empty()) mysql_options(connection, MYSQL_OPT_SSL_CA, url.ca_file.c_str());
    const my_bool use_tls = 1;
    mysql_options(connection, MYSQL_OPT_SSL_ENFORCE, &use_tls);
    verify_certificate(connection, url.tls >= MysqlTls::required);
    if (url.tls == MysqlTls::required) awaiting_tls_request = connection;
}

MysqlTlsSetup::~MysqlTlsSetup() { awaiting_tls_request = nullptr; }

} // namespace rowq::detail::db
