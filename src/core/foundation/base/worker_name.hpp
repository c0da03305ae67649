// Identifies this process to operators.
#pragma once

#include "core/foundation/base/never_destroyed.hpp"

#include <unistd.h>

#include <array>
#include <string>

namespace rowq::detail {

// Returns "host:pid".
[[nodiscard]] inline std::string worker_name() {
    static const auto& host = never_destroyed<std::string>([] {
        std::array<char, 256> name{};
        return std::string(gethostname(name.data(), name.size() - 1) == 0 ? name.data() : "");
    }());
    return host + ':' + std::to_string(getpid());
}

} // namespace rowq::detail
