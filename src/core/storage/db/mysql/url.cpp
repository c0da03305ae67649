#include "core/storage/db/mysql/url.hpp"

#include "core/foundation/base/value_conversions.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

namespace rowq::detail::db {

namespace {

// MySQL's own clients write ssl-mode=REQUIRED for ssl_mode=required.
std::string folded_option_word(std::string word) {
    for (char& c : word) {
        if (c >= 'A' && c <= 'Z') c = static_cast<char>(c - 'A' + 'a');
        if (c == '-') c = '_';
    }
    return word;
}

} // namespace

MysqlUrl::MysqlUrl(std::string_view url)
    : ServerUrl(url), kind(url.starts_with("mariadb") ? Kind::mariadb : Kind::mysql) {
    UrlParts parts = parts_of(url);
    user = std::move(parts.user);
    password = std::move(parts.password);
    database = std::move(parts.path);
    for (const auto& one : hosts_of(url))
        hosts.push_back({one.name, one.port.empty() ? 0 : number("port", one.port, 65'535)});
    select_host(0);
    const auto names_ca = [](const auto& one) { return folded_option_word(one.first) == "ssl_ca"; };
    if (std::ranges::any_of(parts.options, names_ca)) tls = MysqlTls::verified;
    for (const auto& [key, value] : parts.options) set(key, value);
    if (!ca_file.empty() && tls != MysqlTls::verified)
        reject("its ssl_mode would ignore ssl_ca; set ssl_mode=verified, or remove ssl_ca");
    if (database.empty()) reject("it names no database; write mysql://user@host/database");
    if (user.empty()) reject("it names no user; write mysql://user@host/database");
    if (hosts.size() == 1) return;
    if (!socket.empty()) reject("it has a socket and several hosts; remove one or the other");
    if (std::ranges::any_of(hosts, [](const Host& one) { return one.name.empty(); }))
        reject("one of its hosts is empty; write mysql://user@host1,host2/database");
}

MysqlUrl MysqlUrl::at_host(std::size_t index) const {
    MysqlUrl one = *this;
    one.select_host(index);
    return one;
}

void MysqlUrl::select_host(std::size_t index) {
    host = hosts.at(index).name;
    port = hosts.at(index).port;
}

void MysqlUrl::set(const std::string& given, const std::string& value) {
    const auto key = folded_option_word(given);
    if (key == "socket" || key == "unix_socket") {
        socket = value;
    } else if (key == "ssl_ca") {
        ca_file = value;
    } else if (key == "connect_timeout") {
        connect_timeout = std::chrono::seconds(number("connect_timeout", value, 86'400));
    } else if (key == "charset") {
        if (value != "utf8mb4") reject("rowq always uses the charset utf8mb4; remove that option");
    } else if (key == "ssl_mode" || key == "sslmode") {
        constexpr std::array modes{"disabled", "preferred", "required", "verified"}; // enum order
        auto name = folded_option_word(value);
        if (name == "verify_identity" || name == "verify_ca") name = "verified";
        const auto* const mode = std::find(modes.begin(), modes.end(), name);
        if (mode == modes.end())
            reject("ssl_mode must be disabled, preferred, required or verified");
        tls = static_cast<MysqlTls>(mode - modes.begin());
    } else if (key == "single_writer" || key == "allow_cleartext_password") {
        if (value != "true" && value != "false")
            reject(fmt::format("{} must be true or false", key));
        (key == "single_writer" ? single_writer : allow_cleartext_password) = value == "true";
    } else {
        reject(fmt::format(
            "it has an option other than socket, ssl_mode, ssl_ca, connect_timeout, "
            "single_writer and allow_cleartext_password{}",
            shows_option(given) ? ": remove " + given : ""));
    }
}

unsigned MysqlUrl::number(std::string_view what, std::string_view text, unsigned max) const {
    const unsigned value = parse_number<unsigned>(text).value_or(0);
    if (value == 0 || value > max)
        reject(fmt::format("{} must be a number from 1 to {}", what, max));
    return value;
}

} // namespace rowq::detail::db
