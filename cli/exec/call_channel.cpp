#include "exec/call_channel.hpp"

#include "foundation/platform/socket_options.hpp"
#include "foundation/platform/sockets.hpp"

#include <sys/socket.h>

#include <cerrno>
#include <cstddef>
#include <cstdint>
#include <stdexcept>
#include <string_view>
#include <system_error>

namespace rowq::cli {

namespace {

constexpr const char* channel_closed = "the job's worker has closed the connection";

} // namespace

CallChannel CallChannel::connect_to(const std::string& name) {
    auto connected = platform::connect_to_local_listener(name);
    if (!connected)
        throw std::system_error(
            errno, std::generic_category(),
            "the job's worker cannot be reached; it must be running, in this network namespace, "
            "and be allowed to use Unix sockets");
    return CallChannel(std::move(connected));
}

CallChannel::CallChannel(platform::Descriptor connected) : socket_(std::move(connected)) {
    const auto peer = platform::local_peer(socket_.get());
    if (!peer || peer->user != geteuid())
        throw std::runtime_error("this command must run as the same user as the job's worker");
}

void CallChannel::send(const Message& message) const {
    std::string bytes;
    const auto add_size = [&](std::uint64_t size) {
        bytes.append(reinterpret_cast<const char*>(&size), sizeof size);
    };
    add_size(message.size());
    for (const auto& field : message) {
        add_size(field.size());
        bytes += field;
    }
    for (std::string_view rest = bytes; !rest.empty();) {
        const auto sent = ::send(socket_.get(), rest.data(), rest.size(), MSG_NOSIGNAL);
        if (sent < 0 && errno == EINTR) continue;
        if (sent < 0) throw std::runtime_error(channel_closed);
        rest.remove_prefix(static_cast<std::size_t>(sent));
    }
}

CallChannel::Message CallChannel::receive(std::size_t max_bytes) const {
    const auto read_count = [&](std::size_t bytes_each) {
        std::uint64_t count = 0;
        read_exactly(&count, sizeof count);
        if (count > max_bytes / bytes_each) throw std::runtime_error("a message is too long");
        max_bytes -= count * bytes_each;
        return count;
    };
    Message message(read_count(sizeof(std::string)));
    for (auto& field : message) {
        field.resize(read_count(1));
        read_exactly(field.data(), field.size());
    }
    return message;
}

void CallChannel::read_exactly(void* data, std::size_t size) const {
    for (std::size_t at = 0; at < size;) {
        const auto got = ::read(socket_.get(), static_cast<char*>(data) + at, size - at);
        if (got < 0 && errno == EINTR) continue;
        if (got <= 0) throw std::runtime_error(channel_closed);
        at += static_cast<std::size_t>(got);
    }
}

bool CallChannel::closed() const noexcept { return platform::has_peer_closed(socket_.get()); }

void CallChannel::interrupt() const noexcept { shutdown(socket_.get(), SHUT_RDWR); }

} // namespace rowq::cli
