#include "handlers/supervisor/private_listener.hpp"

#include "core/foundation/platform/sockets.hpp"

#include <stdlib.h>
#include <sys/socket.h>
#include <sys/un.h>

#include <cerrno>
#include <filesystem>
#include <system_error>

namespace rowq::handlers::resident {

PrivateListener::PrivateListener(const std::string& parent_folder)
    : folder_(std::filesystem::absolute(parent_folder) / "rowq.XXXXXX"),
      socket_(platform::open_stream_socket(AF_UNIX)) {
    sockaddr_un address{};
    address.sun_family = AF_UNIX;
    if (path().size() >= sizeof address.sun_path) folder_ = "/tmp/rowq.XXXXXX";
    const auto failure = [&](int error) {
        return std::system_error(
            error, std::generic_category(),
            "cannot create " + path() + " for a resident process; check TMPDIR");
    };
    if (!socket_ || mkdtemp(folder_.data()) == nullptr) throw failure(errno);
    path().copy(address.sun_path, sizeof address.sun_path - 1);
    platform::set_nonblocking(socket_.get());
    if (bind(socket_.get(), reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0 &&
        listen(socket_.get(), SOMAXCONN) == 0)
        return;
    const int error = errno;
    remove();
    throw failure(error);
}

void PrivateListener::remove() const {
    unlink(path().c_str());
    rmdir(folder_.c_str());
}

} // namespace rowq::handlers::resident
