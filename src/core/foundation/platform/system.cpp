// What both variants share of descriptor.hpp and system.hpp.
#include "core/foundation/platform/system.hpp"

#include "core/foundation/platform/descriptor.hpp"

#include <fcntl.h>
#include <sys/random.h>

#ifdef __APPLE__
#include <crt_externs.h>
#else
extern "C" char** environ; // NOLINT: POSIX puts it in no header
#endif

namespace rowq::platform {

void set_nonblocking(int descriptor) noexcept {
    fcntl(descriptor, F_SETFL, fcntl(descriptor, F_GETFL) | O_NONBLOCK);
}

int end_of_descriptors() noexcept {
    constexpr int longest_gap = 1'024;
    int end = 0;
    for (int number = 0; number < end + longest_gap; ++number) {
        if (fcntl(number, F_GETFD) >= 0) end = number + 1;
    }
    return end;
}

bool fill_with_random_bytes(std::span<std::byte> bytes) noexcept {
    return getentropy(bytes.data(), bytes.size()) == 0;
}

char** environment() noexcept {
#ifdef __APPLE__
    return *_NSGetEnviron(); // a shared library cannot link to `environ`
#else
    return environ;
#endif
}

} // namespace rowq::platform
