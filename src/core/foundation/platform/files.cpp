// What both variants share of files.hpp.
#include "core/foundation/platform/files.hpp"

#include <fcntl.h>

#include <cerrno>
#include <cstdlib>

namespace rowq::platform {

namespace {

// A new file in TMPDIR, which has a name for as long as this object exists.
struct TemporaryFile {
    TemporaryFile() {
        const char* const folder = std::getenv("TMPDIR");
        name = std::string(folder != nullptr && *folder != '\0' ? folder : "/tmp") + "/rowq.XXXXXX";
        file = Descriptor(mkostemp(name.data(), O_CLOEXEC));
        if (!file) name.clear();
    }
    ~TemporaryFile() {
        if (!name.empty()) unlink(name.c_str());
    }
    TemporaryFile(const TemporaryFile&) = delete;
    TemporaryFile& operator=(const TemporaryFile&) = delete;

    std::string name;
    Descriptor file;
};

} // namespace

Descriptor unlinked_file() { return std::move(TemporaryFile().file); }

// The name is gone before the content is written, so a killed process leaves no payload behind.
Descriptor read_only_temporary_file(std::string_view content) {
    Descriptor writable, readable;
    if (TemporaryFile created; created.file) {
        writable = std::move(created.file);
        readable = Descriptor(open(created.name.c_str(), O_RDONLY | O_CLOEXEC | O_NOFOLLOW));
    }
    return readable && write_at_start(writable, content) ? std::move(readable) : Descriptor();
}

bool write_at_start(const Descriptor& file, std::string_view content) {
    for (off_t at = 0; !content.empty();) {
        const auto written = pwrite(file.get(), content.data(), content.size(), at);
        if (written < 0 && errno == EINTR) continue;
        if (written < 0) return false;
        content.remove_prefix(static_cast<std::size_t>(written));
        at += written;
    }
    return true;
}

} // namespace rowq::platform
