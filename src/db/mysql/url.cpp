#include "db/mysql/url.hpp"

#include "base/value_conversions.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

namespace rowq::detail::db {

MysqlUrl::MysqlUrl(std::string_view url)
    : ServerUrl(url), kind(url.starts_with("mariadb:") ? Kind::mariadb : Kind::mysql) {
    UrlParts parts = parts_of(url);
    host = std::move(parts.host);
    user = std::move(parts.user);
    password = std::move(parts.password);
    database = std::move(parts.path);
    if (host.find(',') != std::string::npos) reject("it names several hosts; name one");
    if (!parts.port.empty()) port = number("port", parts.port, 65'535);
    for (const auto& [key, value] : parts.options) set(key, value);
    if (database.empty()) reject("it names no database; write mysql://user@host/database");
    if (user.empty()) reject("it names no user; write mysql://user@host/database");
}

void MysqlUrl::set(std::string_view key, const std::string& value) {
    if (key == "socket") {
        socket = value;
    } else if (key == "ssl_ca") {
        ca_file = value;
    } else if (key == "connect_timeout") {
        connect_timeout = std::chrono::seconds(number("connect_timeout", value, 86'400));
    } else if (key == "ssl_mode") {
        constexpr std::array modes{"disabled", "preferred", "required", "verified"}; // enum order
        const auto* const mode = std::find(modes.begin(), modes.end(), value);
        if (mode == modes.end())
            reject("ssl_mode must be disabled, preferred, required or verified");
        tls = static_cast<MysqlTls>(mode - modes.begin());
    } else {
        reject("it has an option other than socket, ssl_mode, ssl_ca and connect_timeout");
    }
}

unsigned MysqlUrl::number(std::string_view what, std::string_view text, unsigned max) const {
    const unsigned value = parse_number<unsigned>(text).value_or(0);
    if (value == 0 || value > max)
        reject(fmt::format("{} must be a number from 1 to {}", what, max));
    return value;
}

} // namespace rowq::detail::db
