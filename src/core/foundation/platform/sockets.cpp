// What both variants share of sockets.hpp.
#include "core/foundation/platform/sockets.hpp"

#include <sys/socket.h>
#include <sys/un.h>

#include <cstddef>

namespace rowq::platform {

namespace {

// `attach` is bind() or connect().
Descriptor local_socket(const std::string& name, int (*attach)(int, const sockaddr*, socklen_t)) {
    sockaddr_un address{};
    address.sun_family = AF_UNIX;
    const auto length = local_socket_path(name).copy(address.sun_path, sizeof address.sun_path - 1);
    const auto size = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + length);
    Descriptor made = open_stream_socket(AF_UNIX);
    if (made && attach(made.get(), reinterpret_cast<const sockaddr*>(&address), size) != 0)
        return Descriptor();
    return made;
}

} // namespace

LocalListener::LocalListener(std::string name)
    : name_(std::move(name)), socket_(local_socket(name_, ::bind)) {
    if (socket_ && listen(socket_.get(), SOMAXCONN) != 0) socket_ = Descriptor();
}

LocalListener::~LocalListener() {
    const std::string path = local_socket_path(name_);
    if (socket_ && path.starts_with('/')) unlink(path.c_str());
}

Descriptor connect_to_local_listener(const std::string& name) {
    return local_socket(name, ::connect);
}

std::optional<LocalPeer> local_peer(int socket) noexcept {
#ifdef __APPLE__
    LocalPeer peer;
    gid_t group = 0;
    socklen_t size = sizeof peer.process;
    if (getpeereid(socket, &peer.user, &group) != 0 ||
        getsockopt(socket, SOL_LOCAL, LOCAL_PEERPID, &peer.process, &size) != 0)
        return std::nullopt;
    return peer;
#else
    ucred peer{};
    socklen_t size = sizeof peer;
    if (getsockopt(socket, SOL_SOCKET, SO_PEERCRED, &peer, &size) != 0) return std::nullopt;
    return LocalPeer{peer.pid, peer.uid};
#endif
}

} // namespace rowq::platform
