#include "address.hpp"

#include <rowq/internal/input.hpp>
#include <rowq/internal/text.hpp>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <charconv>
#include <cstdlib>

namespace rowq::relay {

namespace {

// Removes the text up to the first `separator`, or all of it, and returns that text.
std::string_view take_until(std::string_view& text, char separator) {
    const auto part = text.substr(0, text.find(separator));
    text.remove_prefix(std::min(part.size() + 1, text.size()));
    return part;
}

std::optional<std::uint16_t> parse_unsigned(std::string_view text, int base) {
    std::uint16_t number = 0;
    const char* const end = text.data() + text.size();
    const auto [stop, error] = std::from_chars(text.data(), end, number, base);
    return error == std::errc() && stop == end ? std::optional(number) : std::nullopt;
}

} // namespace

Address::Address(std::string_view product, Scheme plain, Scheme secure, SinkOptions given)
    : options(std::move(given)), product_(product) {
    if (on_one_line(options.url) != options.url)
        invalid("the URL contains a control character, such as a carriage return: remove it");
    std::string_view rest = options.url;
    const auto scheme = take_until(rest, ':');
    tls = scheme == secure.name;
    if ((!tls && scheme != plain.name) || !rest.starts_with("//"))
        invalid(fmt::format("the URL must start with {}:// or {}://", plain.name, secure.name));
    parse(rest.substr(2), tls ? secure.port : plain.port);

    if (options.timeout < std::chrono::milliseconds(100) || options.timeout > std::chrono::hours(1))
        invalid("the timeout must be from 100 ms to 1 h");
    if (options.key_file.empty()) options.key_file = options.cert_file;
    if (options.cert_file.empty() && !options.key_file.empty())
        invalid("a private key needs its client certificate");
    for (const auto& file : {options.ca_file, options.cert_file, options.key_file}) {
        if (file.empty()) continue;
        if (!tls)
            invalid(fmt::format("certificates need TLS: start the URL with {}://", secure.name));
        if (read_file(file, "the file " + file).find("-----BEGIN") == std::string::npos)
            invalid(fmt::format("the file {} is not in PEM format", file));
    }
    if (!options.secret_env.empty()) {
        if (!options.secret_file.empty())
            invalid("give the secret in a file or a variable, not both");
        const char* value = std::getenv(options.secret_env.c_str());
        const auto lines = Input::of(value != nullptr ? value : "", "the secret").lines();
        password_ = fmt::to_string(fmt::join(lines, "\n"));
        if (password_.empty()) invalid("the variable that should hold the secret is not set");
    }
    static_cast<void>(secret());
}

// The credentials end at the last at sign, so that no part of a password can be taken for a host.
void Address::parse(std::string_view rest, int default_port) {
    if (const auto at = rest.rfind('@'); at != std::string_view::npos) {
        auto credentials = rest.substr(0, at);
        if (credentials.find_first_of("/?") != std::string_view::npos)
            invalid("the URL is ambiguous: inside a value, write / as %2F, ? as %3F and @ as %40");
        user = unescaped(take_until(credentials, ':'));
        password_ = unescaped(credentials);
        rest.remove_prefix(at + 1);
    }
    auto location = take_until(rest, '?');
    auto list = take_until(location, '/');
    while (hosts.empty() || !list.empty())
        hosts.push_back(parse_host(take_until(list, ','), default_port));
    path = unescaped(location);
    while (!rest.empty()) {
        auto value = take_until(rest, '&');
        const auto name = unescaped(take_until(value, '='));
        parameters[name] = unescaped(value);
    }
}

Address::Host Address::parse_host(std::string_view text, int default_port) const {
    const bool is_ipv6 = text.starts_with('[');
    const std::string name(is_ipv6 ? take_until(text, ']').substr(1) : take_until(text, ':'));
    if (is_ipv6 && text.starts_with(':')) text.remove_prefix(1);
    const int port = text.empty() ? default_port : parse_unsigned(text, 10).value_or(0);
    if (name.empty() || port == 0)
        invalid("the URL needs HOST or HOST:PORT, with a port from 1 to 65535");
    return {name, port, fmt::format("{}:{}", is_ipv6 ? '[' + name + ']' : name, port)};
}

std::string Address::unescaped(std::string_view text) const {
    std::string result;
    for (std::size_t i = 0; i < text.size(); ++i) {
        result += text[i];
        if (text[i] != '%') continue;
        const auto byte = parse_unsigned(text.substr(i + 1, 2), 16).value_or(0);
        if (byte == 0 || i + 2 >= text.size())
            invalid("the URL has an invalid escape: write % as %25");
        result.back() = static_cast<char>(byte);
        i += 2;
    }
    return result;
}

std::string Address::read_file(const std::string& file, const std::string& what) const {
    std::vector<std::string> lines;
    try {
        lines = Input::file(file, what).lines();
    } catch (const Error& error) {
        invalid(error.text());
    }
    if (lines.empty()) invalid(what + " is empty");
    return fmt::to_string(fmt::join(lines, "\n"));
}

// The error omits the file's name, in case the user has passed the secret in its place.
std::string Address::secret() const {
    if (options.secret_file.empty()) return password_;
    return read_file(options.secret_file, "the secret's file");
}

std::string Address::host_list() const {
    std::string list;
    for (const auto& host : hosts) list += (list.empty() ? "" : ",") + host.with_port;
    return list;
}

void Address::connect(const std::function<void(const Host&)>& open) const {
    std::vector<std::string> reasons;
    for (const auto& host : hosts) try {
            return open(host);
        } catch (const std::runtime_error& error) {
            reasons.emplace_back(error.what());
        }
    unavailable(fmt::to_string(fmt::join(reasons, "; ")));
}

void Address::invalid(std::string_view problem) const {
    throw Error(
        ErrorCode::invalid_config, fmt::format("cannot relay to {}: {}", product_, problem));
}

void Address::unavailable(std::string_view reason) const {
    throw Error(
        ErrorCode::connect,
        fmt::format("{} at {} is unavailable: {}", product_, host_list(), reason));
}

} // namespace rowq::relay
