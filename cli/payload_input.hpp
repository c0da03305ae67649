// Reads one payload from standard input.
#pragma once

#include <rowq/internal/checks.hpp>
#include <rowq/internal/input.hpp>

#include <string>

namespace rowq::cli {

// Returns it byte for byte. Throws Error as soon as it is too large, and if it cannot be read to its end.
[[nodiscard]] inline std::string read_payload() {
    auto payload = Input::standard().bytes(max_payload_bytes);
    check_payload_size(payload.size());
    return payload;
}

} // namespace rowq::cli
