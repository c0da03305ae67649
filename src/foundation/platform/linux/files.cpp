// Files on Linux: memfd, inotify and /proc/locks.
#include "foundation/platform/files.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/inotify.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include <array>
#include <cerrno>
#include <cstdlib>
#include <fstream>
#include <sstream>
#include <stdexcept>
#include <system_error>

namespace rowq::platform {

namespace {

Descriptor memory_file() {
    return Descriptor(memfd_create("rowq", MFD_CLOEXEC | MFD_ALLOW_SEALING));
}

bool forbids_memory_files(int error) {
    return error == ENOSYS || error == EPERM || error == EACCES || error == EINVAL;
}

class InotifyWatcher final : public FileWatcher {
public:
    explicit InotifyWatcher(const std::string& path)
        : events_(inotify_init1(IN_NONBLOCK | IN_CLOEXEC)) {
        if (events_ && inotify_add_watch(events_.get(), path.c_str(), IN_MODIFY) >= 0) return;
        const int error = errno;
        std::string why = std::generic_category().message(error);
        if (error == EMFILE) why += "; check fs.inotify.max_user_instances and ulimit -n";
        if (error == ENOSPC) why = "the limit fs.inotify.max_user_watches is reached";
        throw std::runtime_error(why);
    }

    [[nodiscard]] int descriptor() const noexcept override { return events_.get(); }

    // There are few events to read, because the kernel coalesces identical ones.
    [[nodiscard]] bool was_written() noexcept override {
        alignas(inotify_event) std::array<char, 1024> events;
        bool any = false;
        while (read(events_.get(), events.data(), events.size()) > 0) any = true;
        return any;
    }

private:
    Descriptor events_;
};

} // namespace

Pipe open_pipe(const char* failure) {
    std::array<int, 2> ends{};
    if (pipe2(ends.data(), O_CLOEXEC) != 0)
        throw std::system_error(errno, std::generic_category(), failure);
    return {Descriptor(ends[0]), Descriptor(ends[1])};
}

Descriptor anonymous_file() {
    Descriptor file = memory_file();
    return !file && forbids_memory_files(errno) ? unlinked_file() : std::move(file);
}

// The seals protect the content even if /proc is not mounted, so that the file cannot be reopened.
Descriptor read_only_file(std::string_view content) {
    Descriptor file = memory_file();
    if (!file && forbids_memory_files(errno)) return read_only_temporary_file(content);
    if (!file || !write_at_start(file, content)) return Descriptor();
    fcntl(file.get(), F_ADD_SEALS, F_SEAL_SHRINK | F_SEAL_GROW | F_SEAL_WRITE | F_SEAL_SEAL);
    const auto path = fmt::format("/proc/self/fd/{}", file.get());
    Descriptor reopened(open(path.c_str(), O_RDONLY | O_CLOEXEC));
    return !reopened && errno == ENOENT ? std::move(file) : std::move(reopened);
}

std::unique_ptr<FileWatcher> watch_file(const std::string& path) {
    return std::make_unique<InotifyWatcher>(path);
}

// In /proc/locks, waiters have "->" after the line number. A holder's line looks like this:
//   1: POSIX  ADVISORY  WRITE 4711 fe:00:1234567 120 120
std::optional<LockHolder> write_lock_holder(const std::string& path, long byte) {
    struct stat status {};
    if (::stat(path.c_str(), &status) != 0) return std::nullopt;
    const std::string file =
        fmt::format("{:02x}:{:02x}:{}", major(status.st_dev), minor(status.st_dev), status.st_ino);
    std::ifstream locks("/proc/locks");
    for (std::string line; std::getline(locks, line);) {
        std::istringstream words(line);
        std::string number, kind, strictness, access, place, end;
        LockHolder holder;
        long first = 0;
        words >> number >> kind >> strictness >> access >> holder.process >> place >> first >> end;
        if (!words || place != file || access != "WRITE" || holder.process <= 0) continue;
        if (first > byte || (end != "EOF" && std::strtol(end.c_str(), nullptr, 10) < byte))
            continue;
        std::getline(std::ifstream(fmt::format("/proc/{}/comm", holder.process)), holder.name);
        return holder;
    }
    return std::nullopt;
}

} // namespace rowq::platform
