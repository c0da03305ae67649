// Creates sockets, and watches them for hang-ups.
#pragma once

#include "core/foundation/platform/descriptor.hpp"

#include <sys/types.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

namespace rowq::platform {

// The functions that return a descriptor return an empty one on failure, and set errno. The sockets block.

[[nodiscard]] Descriptor open_stream_socket(int address_family) noexcept;
[[nodiscard]] Descriptor accept_connection(int listener) noexcept;

// A Unix socket that other processes of this machine find by its name. Other users may be able to
// connect, so check local_peer().
//
// On Linux the name is in the abstract namespace, so it needs no writable folder and a killed
// process leaves nothing behind. Otherwise it is a file in /tmp.
class LocalListener {
public:
    explicit LocalListener(std::string name); // at most 90 characters, without a slash
    ~LocalListener();
    LocalListener(const LocalListener&) = delete;
    LocalListener& operator=(const LocalListener&) = delete;

    [[nodiscard]] const std::string& name() const noexcept { return name_; }
    // Empty if the socket could not be created.
    [[nodiscard]] const Descriptor& socket() const noexcept { return socket_; }

private:
    std::string name_;
    Descriptor socket_;
};

[[nodiscard]] Descriptor connect_to_local_listener(const std::string& name);

struct LocalPeer {
    pid_t process = 0;
    uid_t user = 0;
};

// The other end of a Unix socket, according to the kernel.
[[nodiscard]] std::optional<LocalPeer> local_peer(int socket) noexcept;

// Waits until the peer of any of many sockets closes it. It never reads from them, so their owners
// can keep using them. Linux reports a hang-up at once, and the POSIX variant within 20 ms.
// Thread safe.
class HangUpWatcher {
public:
    using Id = std::uint64_t; // chosen by the caller; not 0

    virtual ~HangUpWatcher() = default;

    // Has the socket's hang-up reported once. Call it again to have it reported again.
    virtual void watch(Id id, int socket) = 0;
    // Pass -1 if the socket is already closed, because its number may have been reused.
    virtual void unwatch(Id id, int socket) noexcept = 0;
    // Returns the next hang-up, or nothing once stop() has been called.
    [[nodiscard]] virtual std::optional<Id> next() noexcept = 0;
    virtual void stop() noexcept = 0;
};

// Throws `connect` if the process is short of file descriptors.
[[nodiscard]] std::unique_ptr<HangUpWatcher> make_hang_up_watcher();

// For the two variants: the bytes of sockaddr_un::sun_path for the name of a LocalListener.
[[nodiscard]] std::string local_socket_path(const std::string& name);

} // namespace rowq::platform
