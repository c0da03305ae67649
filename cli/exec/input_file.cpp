// Stores a command's input in a sealed memfd, falling back to an unlinked temporary file.
#include "exec/input_file.hpp"

#include <fcntl.h>
#include <sys/mman.h>

#include <cerrno>
#include <cstdlib>
#include <string>
#include <system_error>

namespace rowq::cli {

namespace {

[[noreturn]] void fail() {
    throw std::system_error(
        errno, std::generic_category(), "cannot store the payload for the command's stdin");
}

bool memfd_unsupported(int error) {
    return error == ENOSYS || error == EPERM || error == EACCES || error == EINVAL;
}

// Uses pwrite() so that the file offset stays at 0, where the command starts reading.
void fill(const Descriptor& file, std::string_view content) {
    for (off_t at = 0; !content.empty();) {
        const auto written = pwrite(file.get(), content.data(), content.size(), at);
        if (written < 0 && errno == EINTR) continue;
        if (written < 0) fail();
        content.remove_prefix(static_cast<std::size_t>(written));
        at += written;
    }
}

// Reopens the file read-only. Returns the writable descriptor if /proc is not mounted.
Descriptor to_read_only(Descriptor file) {
    const auto path = "/proc/self/fd/" + std::to_string(file.get());
    Descriptor read_only(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
    if (read_only) return read_only;
    if (errno != ENOENT) fail();
    return file;
}

} // namespace

Descriptor unlinked_file() {
    const char* folder = std::getenv("TMPDIR");
    std::string name = folder != nullptr && *folder != '\0' ? folder : "/tmp";
    name += "/rowq.XXXXXX";
    Descriptor file(mkostemp(name.data(), O_CLOEXEC));
    if (file) unlink(name.c_str());
    return file;
}

Descriptor input_file(std::string_view content) {
    Descriptor file(memfd_create("payload", MFD_CLOEXEC | MFD_ALLOW_SEALING));
    const bool in_memory = static_cast<bool>(file);
    if (!in_memory && memfd_unsupported(errno)) file = unlinked_file();
    if (!file) fail();
    fill(file, content);
    if (in_memory)
        fcntl(file.get(), F_ADD_SEALS, F_SEAL_SHRINK | F_SEAL_GROW | F_SEAL_WRITE | F_SEAL_SEAL);
    return to_read_only(std::move(file));
}

} // namespace rowq::cli
