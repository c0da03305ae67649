// One end of a Unix socket that carries messages.
#pragma once

#include "core/foundation/platform/descriptor.hpp"
#include "handlers/resident/message.hpp"

#include <mutex>

namespace rowq::handlers::resident {

// Has the socket's path for a resident process, and its name for `rowq step` and `rowq job`.
inline constexpr const char* worker_socket_variable = "ROWQ_WORKER_SOCKET";

class ChannelClosed : public std::runtime_error {
public:
    explicit ChannelClosed(bool within_message = false)
        : std::runtime_error("the job's worker has closed the connection"),
          is_within_message(within_message) {}

    bool is_within_message; // a part of the message has been sent
};

// Thread safe, but only one thread at a time may receive.
class Channel {
public:
    // `max_bytes` limits the messages that it receives.
    explicit Channel(platform::Descriptor connected, std::size_t max_bytes = max_message_bytes)
        : socket_(std::move(connected)), max_bytes_(max_bytes) {}

    // Blocks while the other end does not read. Throws ChannelClosed.
    void send(const Json& message, std::optional<std::string_view> payload = {});
    // For a short message. Returns false instead of blocking or throwing.
    bool try_send(const Json& message) noexcept;

    // These throw ChannelClosed and ProtocolError.
    [[nodiscard]] Json receive();
    // Returns nothing unless a whole message has arrived within about that time. For a thread that must not be
    // held up, so the message must not exceed 1 MiB.
    [[nodiscard]] std::optional<Json> receive(std::chrono::milliseconds timeout);

    [[nodiscard]] int descriptor() const noexcept { return socket_.get(); }
    [[nodiscard]] bool has_peer_closed() const noexcept;
    // Closes the connection, which also ends the calls of other threads.
    void interrupt() const noexcept;

private:
    void write(std::string_view line) const;
    void read_more();
    [[nodiscard]] std::optional<Json> take_message(std::size_t max_bytes);

    const platform::Descriptor socket_;
    const std::size_t max_bytes_;
    std::mutex sending_;
    std::string received_;
    std::size_t searched_ = 0; // so many bytes of it have no newline
};

} // namespace rowq::handlers::resident
