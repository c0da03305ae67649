// A parsed MySQL or MariaDB connection URL.
#pragma once

#include "core/storage/db/database_kind.hpp"
#include "core/storage/db/url.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace rowq::detail::db {

// The URL's ssl_mode, from least to most strict.
enum class MysqlTls : std::uint8_t {
    off,
    preferred, // use TLS if offered, except for localhost or a Unix socket; do not verify
    required,  // require TLS; do not verify the certificate
    verified,  // require TLS and a certificate for the host from a trusted CA
};

// Format: mysql://user:password@host:port/database?option=value. The scheme may also be mariadb://;
// both work with either server. Several hosts are separated by commas. Options:
//   socket=PATH            Unix socket to use instead of host and port
//   ssl_mode=MODE          disabled, preferred (the default), required or verified
//   ssl_ca=PATH            CA certificates to trust instead of the system's; implies verified
//   connect_timeout=N      in seconds
//   single_writer=BOOL     true declares that all writes go to one node of a cluster
//   allow_cleartext_password=BOOL  true reveals the password even to an unverified server
// The spellings of MySQL's own clients and of SQLAlchemy work too, such as ssl-mode=REQUIRED.
class MysqlUrl : public ServerUrl {
public:
    // Throws `connect` if the URL is invalid.
    explicit MysqlUrl(std::string_view url);

    struct Host {
        std::string name;
        unsigned port = 0;
    };

    // A copy whose `host` and `port` are those of `hosts[index]`.
    [[nodiscard]] MysqlUrl at_host(std::size_t index) const;

    // Whether the client library reaches `host` through a Unix socket.
    [[nodiscard]] bool uses_socket() const {
        return !socket.empty() || host.empty() || host == "localhost";
    }

    Kind kind = Kind::mysql;
    std::vector<Host> hosts; // never empty
    std::string host;        // the first one
    unsigned port = 0;       // 0 selects the default port
    std::string user;
    std::string password;
    std::string database;
    std::string socket;
    MysqlTls tls = MysqlTls::preferred;
    std::string ca_file;
    std::optional<std::chrono::seconds> connect_timeout;
    bool single_writer = false;
    bool allow_cleartext_password = false;

private:
    void select_host(std::size_t index);
    void set(const std::string& given, const std::string& value);
    [[nodiscard]] unsigned number(std::string_view what, std::string_view text, unsigned max) const;
};

} // namespace rowq::detail::db
