// A Unix socket that only this user can reach, because its folder is closed to all others. Unlike a name in Linux's
// abstract namespace, a path works in the same way in every language.
#pragma once

#include "core/foundation/platform/descriptor.hpp"

#include <string>

namespace rowq::handlers::resident {

// Removes the socket and its folder on destruction. accept() does not block on it.
class PrivateListener {
public:
    // Throws std::system_error.
    explicit PrivateListener(const std::string& parent_folder);
    ~PrivateListener() { remove(); }
    PrivateListener(const PrivateListener&) = delete;
    PrivateListener& operator=(const PrivateListener&) = delete;

    [[nodiscard]] std::string path() const { return folder_ + "/socket"; }
    [[nodiscard]] const platform::Descriptor& socket() const noexcept { return socket_; }

private:
    void remove() const;

    std::string folder_;
    platform::Descriptor socket_;
};

} // namespace rowq::handlers::resident
