// What an address of a MySQL or MariaDB database says.
#pragma once

#include "db/kind.hpp"

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace rowq::detail::db {

// How hard TLS is insisted on.
enum class MysqlTls : std::uint8_t {
    off,
    preferred, // if the server offers it, whoever it is
    required,  // whoever it is
    verified,  // with a certificate that names the host, by an authority that is known
};

// mysql:// or mariadb://user:password@host:port/database?option=.., either scheme for either server:
//   socket=PATH            the server's unix socket, in place of host and port
//   ssl_mode=..            disabled, preferred (the default), required, verified
//   ssl_ca=PATH            the authorities that are known, in place of the system's
//   connect_timeout=N      seconds
class MysqlUrl {
public:
    // Throws `connect` naming what is wrong.
    explicit MysqlUrl(std::string_view url);

    Kind kind = Kind::mysql;
    std::string name; // the address without its password
    std::string host;
    unsigned port = 0; // 0: the usual one
    std::string user;
    std::string password;
    std::string database;
    std::string socket;
    MysqlTls tls = MysqlTls::preferred;
    std::string authorities;
    std::optional<std::chrono::seconds> connect_timeout;

    // The client library's words, with passwords hidden.
    [[nodiscard]] std::string scrubbed(std::string text) const;

private:
    void set(std::string_view key, const std::string& value);
    [[noreturn]] void refuse(std::string_view why) const;
    [[nodiscard]] unsigned number(
        std::string_view what, std::string_view text, unsigned most) const;

    std::vector<std::string> passwords_;
};

} // namespace rowq::detail::db
