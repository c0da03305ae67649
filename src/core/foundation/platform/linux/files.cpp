// Files on Linux: memfd, inotify and /proc/locks.
#include "core/foundation/platform/files.hpp"

#include "core/foundation/platform/processes.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/inotify.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include <array>
#include <cerrno>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <sstream>
#include <stdexcept>
#include <system_error>
#include <vector>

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

// Empty if the file cannot be read.
std::string read_listing(const std::filesystem::path& path) {
    std::ostringstream text;
    text << std::ifstream(path).rdbuf();
    return std::move(text).str();
}

// Linux returns /proc/locks in pages of whole entries. If locks are released between two pages, the
// list shifts and the reader misses others. A listing this short has come in one page.
constexpr std::size_t complete_listing_bytes = 2048;

// The process that `listing` gives for a write lock on a byte of `file`, or -1 for an open file
// description lock. A holder's line looks like this, after "lock:" in a descriptor's fdinfo. A
// waiter's has "->" after the number.
//   1: POSIX  ADVISORY  WRITE 4711 fe:00:1234567 120 120
std::optional<pid_t> listed_writer(const std::string& listing, const std::string& file, long byte) {
    std::istringstream locks(listing);
    for (std::string line; std::getline(locks, line);) {
        std::istringstream words(line);
        std::string number, kind, strictness, access, place, end;
        pid_t process = 0;
        long first = 0;
        if (line.starts_with("lock:")) words >> number;
        words >> number >> kind >> strictness >> access >> process >> place >> first >> end;
        if (!words || place != file || access != "WRITE" || first > byte) continue;
        if (end == "EOF" || std::strtol(end.c_str(), nullptr, 10) >= byte) return process;
    }
    return std::nullopt;
}

// Skips what cannot be read: processes end at any time, and may belong to other users.
std::vector<std::filesystem::path> readable_entries(const std::filesystem::path& folder) {
    std::vector<std::filesystem::path> entries;
    std::error_code error;
    for (std::filesystem::directory_iterator entry(folder, error), end; !error && entry != end;
         entry.increment(error))
        entries.push_back(entry->path());
    return entries;
}

// Looks for the lock at the descriptors of each process, which is slower than /proc/locks. It also
// finds an open file description lock, which belongs to no process.
std::optional<pid_t> writer_by_descriptor(
    const std::filesystem::path& path, const std::string& file, long byte) {
    for (const auto& folder : readable_entries("/proc")) {
        const auto process =
            static_cast<pid_t>(std::strtol(folder.filename().c_str(), nullptr, 10));
        if (process <= 0) continue;
        for (const auto& descriptor : readable_entries(folder / "fd")) {
            std::error_code error;
            if (std::filesystem::read_symlink(descriptor, error).filename() == path.filename() &&
                listed_writer(read_listing(folder / "fdinfo" / descriptor.filename()), file, byte))
                return process;
        }
    }
    return std::nullopt;
}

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

std::optional<LockHolder> write_lock_holder(const std::string& path, long byte) {
    struct stat status {};
    if (::stat(path.c_str(), &status) != 0) return std::nullopt;
    const std::string file =
        fmt::format("{:02x}:{:02x}:{}", major(status.st_dev), minor(status.st_dev), status.st_ino);
    const std::string listing = read_listing("/proc/locks");
    std::optional<pid_t> process = listed_writer(listing, file, byte);
    const bool may_be_missed = !process && listing.size() > complete_listing_bytes;
    if (process == -1 || may_be_missed) process = writer_by_descriptor(path, file, byte);
    if (!process || *process <= 0) return std::nullopt;
    return LockHolder{*process, program_of(*process)};
}

} // namespace rowq::platform
