// A small HTTP/1.1 server for the dashboard and for metrics. It knows nothing about queues.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace rowq::http {

using Fields = std::vector<std::pair<std::string, std::string>>;

struct Request {
    std::string method = {}; // HEAD arrives as "GET"; the server omits the response's body
    std::string path = {};   // as sent, without the query; starts with "/"
    Fields query = {};       // percent-decoded
    Fields headers = {};     // names are in lower case
    std::string body = {};

    // These return the first value with that name.
    [[nodiscard]] std::optional<std::string> parameter(std::string_view name) const;
    [[nodiscard]] std::optional<std::string> header(std::string_view lower_case_name) const;
};

struct Response {
    int status = 200;
    std::string content_type = "text/plain; charset=utf-8";
    std::string body = {};
    Fields headers = {}; // the server adds Content-Length, Connection and X-Content-Type-Options
};

// Called concurrently. An exception becomes status 500, without the exception's text.
using Handler = std::function<Response(const Request&)>;

// A resolved address to listen on.
struct Endpoint {
    std::string address = "127.0.0.1"; // numeric
    std::uint16_t port = 0;            // 0: the system chooses a free port
    bool includes_ipv6 = false;        // beside 0.0.0.0, if the system has IPv6

    // Resolves "HOST:PORT", "[IPV6]:PORT" or ":PORT", which means every interface. A name
    // resolves to one address, preferably IPv4. Throws std::invalid_argument with a message for
    // the user.
    [[nodiscard]] static Endpoint resolve(std::string_view host_and_port);

    [[nodiscard]] bool is_loopback() const;
    [[nodiscard]] std::string to_string() const; // "127.0.0.1:8080" or "[::1]:8080"
};

struct Limits {
    std::uint32_t header_bytes = 16 * 1024; // beyond it: 431; at most 65,535
    std::size_t body_bytes = 256 * 1024;    // beyond it: 413
    // The time for a whole request to arrive (then 408), and for which a connection may be idle.
    std::chrono::milliseconds read_timeout = std::chrono::seconds(10);
    std::chrono::milliseconds write_timeout = std::chrono::seconds(30); // for a whole response
    // At the limit, a new connection replaces the one that has waited longest for its client. If
    // all are in handlers, it gets 503.
    std::size_t connections = 64;
};

// Serves from construction to destruction. Each connection has its own thread, so a blocked handler
// delays no other connection. Malformed requests get a 4xx with the body {"message": ".."}.
class Server {
public:
    // Throws std::system_error with a message for the user if it cannot listen.
    Server(const Endpoint& endpoint, Handler handler, const Limits& limits = {});
    // Closes all connections at once, and waits only for handlers that are running.
    ~Server();
    Server(const Server&) = delete;
    Server& operator=(const Server&) = delete;

    [[nodiscard]] const Endpoint& endpoint() const noexcept; // has the actual port

private:
    class Listener;
    std::unique_ptr<Listener> listener_;
};

} // namespace rowq::http
