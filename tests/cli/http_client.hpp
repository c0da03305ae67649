// An HTTP client that sends exactly the bytes that a test gives it.
#pragma once

#include "core/foundation/platform/descriptor.hpp"

#include <arpa/inet.h>
#include <sys/socket.h>

#include <array>
#include <cstdint>
#include <stdexcept>
#include <string>
#include <string_view>

namespace rowq::test {

struct HttpReply {
    int status = 0;   // 0 if the server closed the connection without a response
    std::string head; // the status line and the headers
    std::string body; // everything else, until the server closed the connection

    [[nodiscard]] std::string header(const std::string& name) const {
        const auto found = head.find("\r\n" + name + ": ");
        if (found == std::string::npos) return {};
        const auto start = found + name.size() + 4;
        return head.substr(start, head.find("\r\n", start) - start);
    }
};

// A connection to a port on 127.0.0.1.
class HttpClient {
public:
    explicit HttpClient(std::uint16_t port)
        : socket_(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
        const timeval timeout{60, 0};
        setsockopt(socket_.get(), SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout);
        sockaddr_in address{};
        address.sin_family = AF_INET;
        address.sin_port = htons(port);
        address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
        if (connect(socket_.get(), reinterpret_cast<sockaddr*>(&address), sizeof address) != 0)
            throw std::runtime_error("cannot connect to the HTTP server");
    }

    // Returns false if the server has closed the connection.
    bool send(std::string_view bytes) const {
        return ::send(socket_.get(), bytes.data(), bytes.size(), MSG_NOSIGNAL) >= 0;
    }

    void finish_sending() const { shutdown(socket_.get(), SHUT_WR); }

    // Reads until the server closes the connection.
    [[nodiscard]] HttpReply reply() const {
        std::string text;
        std::array<char, 65536> chunk{};
        for (ssize_t count = 0; (count = recv(socket_.get(), chunk.data(), chunk.size(), 0)) > 0;)
            text.append(chunk.data(), static_cast<std::size_t>(count));
        const auto end = text.find("\r\n\r\n");
        if (end == std::string::npos) return {};
        return {std::stoi(text.substr(9, 3)), text.substr(0, end + 2), text.substr(end + 4)};
    }

private:
    platform::Descriptor socket_;
};

// Sends the bytes on a new connection and returns the reply.
inline HttpReply http_round_trip(std::uint16_t port, std::string_view bytes) {
    const HttpClient client(port);
    client.send(bytes);
    client.finish_sending();
    return client.reply();
}

} // namespace rowq::test
