#include "dashboard/access_policy.hpp"

#include "dashboard/api_error.hpp"

#include <arpa/inet.h>

#include <algorithm>
#include <cctype>
#include <string_view>

namespace rowq::dashboard {

namespace {

std::string lower_case(std::string_view text) {
    std::string lower(text);
    for (char& c : lower) c = static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
    return lower;
}

// Removes the port from "name:port", and also the brackets from "[address]:port".
std::string host_name(std::string_view host) {
    if (host.starts_with('[')) return lower_case(host.substr(1, host.find(']') - 1));
    return lower_case(host.substr(0, host.find(':')));
}

bool is_ip_address(const std::string& name) {
    in6_addr address{};
    return inet_pton(AF_INET, name.c_str(), &address) == 1 ||
           inet_pton(AF_INET6, name.c_str(), &address) == 1;
}

bool is_listed(const std::vector<std::string>& hosts, const std::string& name) {
    return std::any_of(
        hosts.begin(), hosts.end(), [&](const auto& host) { return host_name(host) == name; });
}

// Stops at the padding or at any other character outside the alphabet.
std::string decode_base64(std::string_view text) {
    constexpr std::string_view alphabet =
        "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    std::string bytes;
    std::size_t buffer = 0;
    unsigned bits = 0;
    for (const char digit : text.substr(0, text.find_first_not_of(alphabet))) {
        buffer = (buffer << 6U) | alphabet.find(digit);
        bits += 6;
        if (bits < 8) continue;
        bits -= 8;
        bytes += static_cast<char>((buffer >> bits) & 0xFFU);
    }
    return bytes;
}

// Returns a bearer token, or the password of Basic authentication with any user name.
std::string presented_token(const http::Request& request) {
    const auto header = request.header("authorization").value_or("");
    const auto space = header.find(' ');
    if (space == std::string::npos) return {};
    const auto scheme = lower_case(header.substr(0, space));
    if (scheme == "bearer") return header.substr(space + 1);
    const auto pair = scheme == "basic" ? decode_base64(header.substr(space + 1)) : "";
    const auto colon = pair.find(':');
    return colon == std::string::npos ? "" : pair.substr(colon + 1);
}

// The running time depends only on the length of `given`. `secret` must not be empty.
bool equals_secret(std::string_view given, std::string_view secret) {
    volatile int difference = given.size() == secret.size() ? 0 : 1;
    for (std::size_t at = 0; at < given.size(); ++at)
        difference = difference | (given[at] ^ secret[at % secret.size()]);
    return difference == 0;
}

void check_token(const http::Request& request, std::string_view token) {
    if (token.empty() || !equals_secret(presented_token(request), token))
        throw ApiError(
            401, "unauthorized",
            "send the token as a bearer token, or as the password of any user");
}

// Browsers send Sec-Fetch-Site only to HTTPS and loopback addresses, but Origin with every POST.
bool is_cross_origin(const http::Request& request, const std::vector<std::string>& allowed_hosts) {
    if (const auto site = request.header("sec-fetch-site"))
        return *site != "same-origin" && *site != "none";
    const auto origin = request.header("origin");
    if (!origin) return false;
    const auto scheme_end = origin->find("://");
    if (scheme_end == std::string::npos) return true;
    const auto origin_host = origin->substr(scheme_end + 3);
    // A reverse proxy may have replaced the Host header.
    return origin_host != request.header("host") &&
           !is_listed(allowed_hosts, host_name(origin_host));
}

} // namespace

void AccessPolicy::check_client(const http::Request& request) const {
    // DNS rebinding needs a name that the attacker controls, so any IP address is safe.
    const auto host = host_name(request.header("host").value_or(""));
    if (host != "localhost" && !is_ip_address(host) && !is_listed(allowed_hosts, host))
        throw ApiError(
            403, "forbidden_host",
            "the Host header names an unknown host; if it is yours, pass it as --allow-host");
    if (!is_token_in_address) check_token(request, token);
}

void AccessPolicy::check_api_call(const http::Request& request) const {
    check_token(request, token);
    if (is_cross_origin(request, allowed_hosts))
        throw ApiError(403, "cross_origin", "the API refuses requests from pages of other origins");
    if (request.method != "POST") return;
    if (read_only) throw ApiError(403, "read_only", "rowq ui was started with --read-only");
    // Another origin can send this type only after a CORS preflight, which always fails here.
    const auto type = lower_case(request.header("content-type").value_or(""));
    if (type.substr(0, type.find_first_of("; ")) != "application/json")
        throw ApiError(415, "invalid_request", "send the header Content-Type: application/json");
}

} // namespace rowq::dashboard
