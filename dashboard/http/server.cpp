// Boost.Beast parses the requests. The sockets are plain POSIX ones, because Asio takes several
// times longer to compile and cannot create close-on-exec sockets.
#include "dashboard/http/server.hpp"

#include "handlers/acceptor.hpp"

#include <arpa/inet.h>
#include <boost/beast/http/parser.hpp>
#include <boost/beast/http/status.hpp>
#include <boost/beast/http/string_body.hpp>
#include <netdb.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cctype>
#include <cerrno>
#include <charconv>
#include <stdexcept>
#include <system_error>

namespace rowq::http {

namespace {

namespace beast = boost::beast::http;
using Clock = std::chrono::steady_clock;
using Parser = beast::request_parser<beast::string_body>;
using Addresses = std::unique_ptr<addrinfo, void (*)(addrinfo*)>;

// A request that the handler never sees. The message needs no escaping in JSON.
struct Rejection : std::runtime_error {
    Rejection(int code, const char* message) : std::runtime_error(message), status(code) {}
    int status;
};

Response error_response(int status, const std::string& message) {
    return {status, "application/json", R"({"message":")" + message + "\"}\n"};
}

std::optional<std::string> first_value(const Fields& fields, std::string_view name) {
    for (const auto& field : fields) {
        if (field.first == name) return field.second;
    }
    return std::nullopt;
}

template <class Integer>
bool parse_integer(std::string_view text, Integer& value, int base) {
    const auto* end = text.data() + text.size();
    const auto result = std::from_chars(text.data(), end, value, base);
    return result.ec == std::errc() && result.ptr == end;
}

std::string percent_decoded(std::string_view text) {
    std::string decoded;
    for (std::size_t at = 0; at < text.size(); ++at) {
        if (text[at] != '%') {
            decoded += text[at] == '+' ? ' ' : text[at];
            continue;
        }
        unsigned char byte = 0;
        if (at + 2 >= text.size() || !parse_integer(text.substr(at + 1, 2), byte, 16))
            throw Rejection(400, "the query has an invalid percent escape");
        decoded += static_cast<char>(byte);
        at += 2;
    }
    return decoded;
}

Fields parse_query(std::string_view query) {
    Fields fields;
    while (!query.empty()) {
        const auto field = query.substr(0, query.find('&'));
        query.remove_prefix(std::min(query.size(), field.size() + 1));
        if (field.empty()) continue;
        const auto name = field.substr(0, field.find('='));
        const auto value = field.substr(std::min(field.size(), name.size() + 1));
        fields.emplace_back(percent_decoded(name), percent_decoded(value));
    }
    return fields;
}

// Converts everything but the body.
Request to_request(const Parser::value_type& message) {
    const auto text = [](auto view) { return std::string(view.data(), view.size()); };
    const auto target = text(message.target());
    if (!target.starts_with('/')) throw Rejection(400, "the request target must be a path");
    const auto hosts = message.count(beast::field::host);
    if (hosts > 1 || (hosts == 0 && message.version() >= 11))
        throw Rejection(400, "a request needs exactly one Host header");
    // With only one way to delimit a body, a proxy cannot disagree about where a request ends.
    if (message.count(beast::field::transfer_encoding) > 0)
        throw Rejection(411, "send Content-Length instead of Transfer-Encoding");

    Request request;
    request.method = text(message.method_string());
    const auto mark = target.find('?');
    request.path = target.substr(0, mark);
    if (mark != std::string::npos) request.query = parse_query(target.substr(mark + 1));
    for (const auto& field : message) {
        auto name = text(field.name_string());
        for (char& c : name) c = static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
        request.headers.emplace_back(std::move(name), text(field.value()));
    }
    return request;
}

std::string serialize(const Response& response, bool with_body, bool keep_alive) {
    const auto status = beast::int_to_status(static_cast<unsigned>(response.status));
    const auto reason = beast::obsolete_reason(status);
    std::string text = "HTTP/1.1 " + std::to_string(response.status) + " ";
    text.append(reason.data(), reason.size()).append("\r\n");
    const auto add = [&](const std::string& name, const std::string& value) {
        if (value.find_first_of("\r\n") == std::string::npos) text += name + ": " + value + "\r\n";
    };
    const bool has_content = response.status != 204 && response.status != 304;
    if (has_content) {
        add("Content-Type", response.content_type);
        add("Content-Length", std::to_string(response.body.size()));
    }
    add("Connection", keep_alive ? "keep-alive" : "close");
    add("X-Content-Type-Options", "nosniff");
    for (const auto& field : response.headers) add(field.first, field.second);
    text += "\r\n";
    if (with_body && has_content) text += response.body;
    return text;
}

// Throws std::invalid_argument.
Addresses look_up(const std::string& host, std::uint16_t port) {
    addrinfo hints{};
    hints.ai_socktype = SOCK_STREAM;
    addrinfo* found = nullptr;
    if (const int error = getaddrinfo(host.c_str(), std::to_string(port).c_str(), &hints, &found))
        throw std::invalid_argument("cannot resolve \"" + host + "\": " + gai_strerror(error));
    return {found, freeaddrinfo};
}

Endpoint to_endpoint(const sockaddr* address, socklen_t size) {
    std::array<char, NI_MAXHOST> host{};
    std::array<char, NI_MAXSERV> port{};
    getnameinfo(
        address, size, host.data(), NI_MAXHOST, port.data(), NI_MAXSERV,
        NI_NUMERICHOST | NI_NUMERICSERV);
    Endpoint endpoint{host.data()};
    parse_integer(port.data(), endpoint.port, 10);
    return endpoint;
}

// Owns a socket, and makes it non-blocking.
class Socket {
public:
    explicit Socket(platform::Descriptor descriptor) noexcept : owned_(std::move(descriptor)) {
        if (owned_) platform::set_nonblocking(get());
    }

    [[nodiscard]] int get() const noexcept { return owned_.get(); }

    // Appends some bytes. Returns false at the end of the input, on an error and at the deadline.
    bool receive(std::string& bytes, Clock::time_point deadline) const {
        std::array<char, 8192> chunk{};
        while (wait(POLLIN, deadline)) {
            const auto count = recv(get(), chunk.data(), chunk.size(), 0);
            if (count < 0 && (errno == EAGAIN || errno == EINTR)) continue;
            if (count > 0) bytes.append(chunk.data(), static_cast<std::size_t>(count));
            return count > 0;
        }
        return false;
    }

    // Returns false on an error and at the deadline.
    bool send_all(std::string_view bytes, Clock::time_point deadline) const {
        while (!bytes.empty()) {
            const auto count = send(get(), bytes.data(), bytes.size(), MSG_NOSIGNAL);
            if (count >= 0)
                bytes.remove_prefix(static_cast<std::size_t>(count));
            else if ((errno != EAGAIN && errno != EINTR) || !wait(POLLOUT, deadline))
                return false;
        }
        return true;
    }

    // Returns false at the deadline.
    bool wait(short events, Clock::time_point deadline) const {
        for (auto now = Clock::now(); now < deadline; now = Clock::now()) {
            const auto left = std::chrono::ceil<std::chrono::milliseconds>(deadline - now);
            pollfd watched{get(), events, 0};
            if (poll(&watched, 1, static_cast<int>(left.count())) > 0) return true;
        }
        return false;
    }

    // Ends every present and future wait of other threads.
    void interrupt() const noexcept { shutdown(get(), SHUT_RDWR); }

private:
    platform::Descriptor owned_;
};

Socket listen_on(const Endpoint& endpoint) {
    // An IPv6 socket can accept IPv4 too.
    const bool uses_both = endpoint.includes_ipv6 && platform::open_stream_socket(AF_INET6);
    const auto address = look_up(uses_both ? "::" : endpoint.address, endpoint.port);
    Socket listener(platform::open_stream_socket(address->ai_family));
    const int on = 1, off = 0;
    if (listener.get() < 0 ||
        (uses_both &&
         setsockopt(listener.get(), IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof off) != 0) ||
        setsockopt(listener.get(), SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) != 0 ||
        setsockopt(listener.get(), IPPROTO_TCP, TCP_NODELAY, &on, sizeof on) != 0 ||
        bind(listener.get(), address->ai_addr, address->ai_addrlen) != 0 ||
        listen(listener.get(), SOMAXCONN) != 0) {
        const int error = errno;
        throw std::system_error(
            error, std::generic_category(), "cannot listen on " + endpoint.to_string());
    }
    return listener;
}

Endpoint local_endpoint(const Socket& socket) {
    sockaddr_storage address{};
    socklen_t size = sizeof address;
    getsockname(socket.get(), reinterpret_cast<sockaddr*>(&address), &size);
    return to_endpoint(reinterpret_cast<const sockaddr*>(&address), size);
}

// One client, whose requests are served in turn.
class Connection {
public:
    // The value of waiting_since() while the handler runs.
    static constexpr auto handling = Clock::time_point::max();

    Connection(Socket socket, const Handler& handler, const Limits& limits)
        : socket_(std::move(socket)), handler_(handler), limits_(limits) {}

    [[nodiscard]] Clock::time_point waiting_since() const noexcept { return waiting_since_; }

    // Disconnects the client. Afterwards no handler starts.
    void interrupt() noexcept {
        waiting_since_ = interrupted;
        socket_.interrupt();
    }

    // Disconnects the client unless the handler runs. If it returns true, the thread ends at once.
    bool evict() noexcept {
        auto since = waiting_since();
        if (since == handling || !waiting_since_.compare_exchange_strong(since, interrupted))
            return false;
        socket_.interrupt();
        return true;
    }

    void serve() {
        try {
            while (serve_request()) {
            }
        } catch (const Rejection& rejection) {
            write(serialize(error_response(rejection.status, rejection.what()), true, false));
        }
        linger();
        socket_.interrupt();
    }

private:
    static constexpr auto interrupted = Clock::time_point::min();

    // Returns whether the connection stays open.
    bool serve_request() {
        if (input_.empty() && !socket_.receive(input_, Clock::now() + limits_.read_timeout))
            return false;
        const auto deadline = Clock::now() + limits_.read_timeout;
        Parser parser;
        parser.header_limit(limits_.header_bytes);
        parser.body_limit(limits_.body_bytes);
        while (!parser.is_header_done()) parse_more(parser, deadline);
        auto request = to_request(parser.get());
        if (!parser.is_done() && request.header("expect") == "100-continue")
            write("HTTP/1.1 100 Continue\r\n\r\n");
        while (!parser.is_done()) parse_more(parser, deadline);
        request.body = std::move(parser.get().body());
        const bool is_head = request.method == "HEAD";
        if (is_head) request.method = "GET";

        if (!change_state(handling)) return false;
        const auto response = call_handler(request);
        if (!change_state(Clock::now())) return false;
        return write(serialize(response, !is_head, parser.keep_alive())) && parser.keep_alive();
    }

    // Parses buffered input, or waits for more.
    void parse_more(Parser& parser, Clock::time_point deadline) {
        boost::beast::error_code error = beast::error::need_more;
        if (!input_.empty())
            input_.erase(0, parser.put(boost::asio::buffer(input_.data(), input_.size()), error));
        if (!error) return;
        if (error == beast::error::header_limit)
            throw Rejection(431, "the request's URL or headers are too large");
        if (error == beast::error::body_limit)
            throw Rejection(413, "the request's body is too large");
        if (error != beast::error::need_more) throw Rejection(400, "the request is not valid HTTP");
        if (socket_.receive(input_, deadline)) return;
        if (Clock::now() >= deadline) throw Rejection(408, "the request did not arrive in time");
        throw Rejection(400, "the request is incomplete");
    }

    // Returns false if the connection has been interrupted.
    bool change_state(Clock::time_point next) noexcept {
        auto since = waiting_since();
        return since != interrupted && waiting_since_.compare_exchange_strong(since, next);
    }

    [[nodiscard]] Response call_handler(const Request& request) const {
        try {
            return handler_(request);
        } catch (...) {
            return error_response(500, "internal error");
        }
    }

    bool write(std::string_view bytes) const {
        return socket_.send_all(bytes, Clock::now() + limits_.write_timeout);
    }

    // Discards input for a moment. Closing a socket with unread input resets the connection, and
    // the client might never see the response.
    void linger() {
        shutdown(socket_.get(), SHUT_WR);
        const auto deadline = Clock::now() + std::chrono::seconds(2);
        while (socket_.receive(input_, deadline)) input_.clear();
    }

    const Socket socket_;
    const Handler& handler_;
    const Limits& limits_;
    std::string input_; // received and not yet parsed
    // Since when the client has had to send or read something, or `handling`, or `interrupted`.
    std::atomic<Clock::time_point> waiting_since_ = Clock::now();
};

} // namespace

class Server::Listener {
public:
    Listener(const Endpoint& endpoint, Handler handler, const Limits& limits)
        : socket_(listen_on(endpoint)),
          endpoint_{endpoint.address, local_endpoint(socket_).port, endpoint.includes_ipv6},
          handler_(std::move(handler)),
          limits_(limits),
          acceptor_(socket_.get(), std::bind_front(&Listener::admit, this), &Connection::serve) {}

    [[nodiscard]] const Endpoint& endpoint() const noexcept { return endpoint_; }

private:
    using Clients = handlers::Acceptor<Connection>::Clients;

    std::shared_ptr<Connection> admit(platform::Descriptor accepted, Clients& clients) const {
        Socket client(std::move(accepted));
        if (clients.size() < limits_.connections || evict_one(clients))
            return std::make_shared<Connection>(std::move(client), handler_, limits_);
        const auto busy = error_response(503, "too many requests are in progress");
        client.send_all(serialize(busy, true, false), Clock::now());
        return nullptr;
    }

    // Keeps slow and idle clients from locking out others.
    static bool evict_one(Clients& clients) {
        const auto oldest = std::ranges::min_element(clients, {}, [](const auto& client) {
            const auto open = client.connection.lock();
            return open ? open->waiting_since() : Clock::time_point::min();
        });
        if (oldest == clients.end()) return false;
        if (const auto open = oldest->connection.lock(); open && !open->evict()) return false;
        clients.erase(oldest);
        return true;
    }

    const Socket socket_;
    const Endpoint endpoint_;
    const Handler handler_;
    const Limits limits_;
    handlers::Acceptor<Connection> acceptor_; // last, because it uses the other members
};

std::optional<std::string> Request::parameter(std::string_view name) const {
    return first_value(query, name);
}

std::optional<std::string> Request::header(std::string_view lower_case_name) const {
    return first_value(headers, lower_case_name);
}

Endpoint Endpoint::resolve(std::string_view host_and_port) {
    const auto colon = host_and_port.rfind(':');
    auto host = host_and_port.substr(0, colon);
    const bool has_brackets = host.size() > 2 && host.starts_with('[') && host.ends_with(']');
    if (has_brackets) host = host.substr(1, host.size() - 2);
    std::uint16_t number = 0;
    if (colon == std::string_view::npos ||
        !parse_integer(host_and_port.substr(colon + 1), number, 10) ||
        (!has_brackets && host.find_first_of(":[]") != std::string_view::npos))
        throw std::invalid_argument(
            "expected HOST:PORT, such as 127.0.0.1:8080 or [::1]:8080, with a port up to 65535");

    if (host.empty()) return {"0.0.0.0", number, true};
    const auto addresses = look_up(std::string(host), number);
    const addrinfo* chosen = addresses.get();
    while (chosen != nullptr && chosen->ai_family != AF_INET) chosen = chosen->ai_next;
    if (chosen == nullptr) chosen = addresses.get();
    return to_endpoint(chosen->ai_addr, chosen->ai_addrlen);
}

bool Endpoint::is_loopback() const {
    in_addr v4{};
    if (inet_pton(AF_INET, address.c_str(), &v4) == 1) return ntohl(v4.s_addr) >> 24U == 127;
    in6_addr v6{};
    return inet_pton(AF_INET6, address.c_str(), &v6) == 1 && IN6_IS_ADDR_LOOPBACK(&v6);
}

std::string Endpoint::to_string() const {
    const bool is_v6 = address.find(':') != std::string::npos;
    return (is_v6 ? "[" + address + "]" : address) + ":" + std::to_string(port);
}

Server::Server(const Endpoint& endpoint, Handler handler, const Limits& limits)
    : listener_(std::make_unique<Listener>(endpoint, std::move(handler), limits)) {}

Server::~Server() = default;

const Endpoint& Server::endpoint() const noexcept { return listener_->endpoint(); }

} // namespace rowq::http
