// The clock, random bytes and the environment, which each system offers in its own way.
#pragma once

#include <chrono>
#include <cstddef>
#include <span>

namespace rowq::platform {

// Whether this build has the variant in linux/, and not the one in posix/.
[[nodiscard]] bool is_linux_variant() noexcept;

// A monotonic clock. On Linux and macOS, it keeps running while the machine is suspended.
[[nodiscard]] std::chrono::microseconds time_since_boot() noexcept;

// Fills at most 256 bytes with values that cannot be guessed. Returns false and sets errno if the
// system has none.
[[nodiscard]] bool fill_with_random_bytes(std::span<std::byte> bytes) noexcept;

// The variables of this process as NAME=VALUE. The last entry is null.
[[nodiscard]] char** environment() noexcept;

} // namespace rowq::platform
