// Files with POSIX alone: temporary files, and modification times instead of notifications.
#include "foundation/platform/files.hpp"

#include <fcntl.h>

#include <array>
#include <cerrno>
#include <chrono>
#include <filesystem>
#include <stdexcept>
#include <system_error>

namespace rowq::platform {

namespace {

class ModificationTimeWatcher final : public FileWatcher {
public:
    explicit ModificationTimeWatcher(const std::string& path) : path_(path) {
        std::error_code error;
        static_cast<void>(std::filesystem::last_write_time(path_, error));
        if (error) throw std::runtime_error(error.message());
    }

    [[nodiscard]] int descriptor() const noexcept override { return -1; }

    // File systems round times down, HFS+ to a whole second. So a time that lies shortly before the
    // last call can belong to a write after it.
    [[nodiscard]] bool was_written() noexcept override {
        const auto since = std::exchange(last_call_, Time::clock::now()) - std::chrono::seconds(1);
        std::error_code gone;
        return std::filesystem::last_write_time(path_, gone) >= since;
    }

private:
    using Time = std::filesystem::file_time_type;

    const std::filesystem::path path_;
    Time last_call_ = Time::clock::now();
};

} // namespace

// macOS lacks pipe2(). spawn() closes what another thread has opened but not yet marked.
Pipe open_pipe(const char* failure) {
    std::array<int, 2> ends{};
    if (pipe(ends.data()) != 0) throw std::system_error(errno, std::generic_category(), failure);
    for (const int end : ends) fcntl(end, F_SETFD, FD_CLOEXEC);
    return {Descriptor(ends[0]), Descriptor(ends[1])};
}

Descriptor anonymous_file() { return unlinked_file(); }

Descriptor read_only_file(std::string_view content) { return read_only_temporary_file(content); }

std::unique_ptr<FileWatcher> watch_file(const std::string& path) {
    return std::make_unique<ModificationTimeWatcher>(path);
}

std::optional<LockHolder> write_lock_holder(const std::string&, long) { return std::nullopt; }

} // namespace rowq::platform
