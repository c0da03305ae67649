// Files with POSIX alone: temporary files, and modification times instead of notifications.
#include "core/foundation/platform/files.hpp"

#include "core/foundation/platform/processes.hpp"

#include <fcntl.h>
#include <sys/wait.h>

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

struct LockQuery {
    const char* path;
    long byte;
    int answer; // a pipe that takes the holder's pid_t, which is 0 if there is none
};

int query_lock_in_child(const void* argument) {
    const auto& query = *static_cast<const LockQuery*>(argument);
    struct flock lock {};
    lock.l_type = F_RDLCK; // conflicts only with a write lock
    lock.l_whence = SEEK_SET;
    lock.l_start = query.byte;
    lock.l_len = 1;
    const bool is_held =
        fcntl(open(query.path, O_RDONLY), F_GETLK, &lock) == 0 && lock.l_type != F_UNLCK;
    const pid_t holder = is_held ? lock.l_pid : 0;
    return write(query.answer, &holder, sizeof holder) == sizeof holder ? 0 : 1;
}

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

// A child asks, because it can close the file without releasing this process's locks. The system names
// no process for an open file description lock.
std::optional<LockHolder> write_lock_holder(const std::string& path, long byte) try {
    const Pipe answer = open_pipe("");
    set_nonblocking(answer.read_end.get());
    const LockQuery query{path.c_str(), byte, answer.write_end.get()};
    const pid_t child = start_process(query_lock_in_child, &query);
    while (child > 0 && waitpid(child, nullptr, 0) < 0 && errno == EINTR) {
    }
    pid_t holder = 0;
    if (read(answer.read_end.get(), &holder, sizeof holder) <= 0 || holder <= 0)
        return std::nullopt;
    return LockHolder{holder, program_of(holder)};
} catch (const std::system_error&) {
    return std::nullopt;
}

} // namespace rowq::platform
