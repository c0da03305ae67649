#include "handlers/resident/channel.hpp"

#include "core/foundation/platform/socket_options.hpp"

#include <fmt/format.h>
#include <poll.h>
#include <sys/socket.h>

#include <array>
#include <cerrno>

namespace rowq::handlers::resident {

void Channel::send(const Json& message, std::optional<std::string_view> payload) {
    const auto line = line_of(message, payload);
    const std::lock_guard lock(sending_);
    write(line);
}

bool Channel::try_send(const Json& message) noexcept try {
    const std::unique_lock lock(sending_, std::try_to_lock);
    pollfd room{socket_.get(), POLLOUT, 0};
    if (!lock || poll(&room, 1, 0) <= 0) return false;
    write(line_of(message));
    return true;
} catch (const std::exception&) {
    return false;
}

void Channel::write(std::string_view line) const {
    for (std::string_view rest = line; !rest.empty();) {
        const auto sent = ::send(socket_.get(), rest.data(), rest.size(), MSG_NOSIGNAL);
        if (sent < 0 && errno == EINTR) continue;
        if (sent < 0) throw ChannelClosed(rest.size() < line.size());
        rest.remove_prefix(static_cast<std::size_t>(sent));
    }
}

Json Channel::receive() {
    for (;; read_more()) {
        if (auto message = take_message(max_bytes_)) return std::move(*message);
    }
}

std::optional<Json> Channel::receive(std::chrono::milliseconds timeout) {
    const auto max_bytes = std::min<std::size_t>(max_bytes_, 1U << 20U);
    if (auto message = take_message(max_bytes)) return message;
    pollfd incoming{socket_.get(), POLLIN, 0};
    if (poll(&incoming, 1, static_cast<int>(timeout.count())) > 0) read_more();
    return take_message(max_bytes);
}

void Channel::read_more() {
    std::array<char, 65'536> buffer; // NOLINT(cppcoreguidelines-pro-type-member-init): too costly
    const auto size = ::read(socket_.get(), buffer.data(), buffer.size());
    if (size < 0 && errno == EINTR) return;
    if (size <= 0) throw ChannelClosed();
    received_.append(buffer.data(), static_cast<std::size_t>(size));
}

std::optional<Json> Channel::take_message(std::size_t max_bytes) {
    searched_ = std::min(received_.find('\n', searched_), received_.size());
    if (searched_ > max_bytes)
        throw ProtocolError(fmt::format("a message is longer than {} MiB", max_bytes >> 20U));
    if (searched_ == received_.size()) return std::nullopt;
    auto message = parse_message(std::string_view(received_).substr(0, searched_));
    received_.erase(0, std::exchange(searched_, 0) + 1);
    if (received_.empty()) received_.shrink_to_fit();
    return message;
}

bool Channel::has_peer_closed() const noexcept { return platform::has_peer_closed(socket_.get()); }

void Channel::interrupt() const noexcept { shutdown(socket_.get(), SHUT_RDWR); }

} // namespace rowq::handlers::resident
