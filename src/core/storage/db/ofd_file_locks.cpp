#include "core/storage/db/ofd_file_locks.hpp"

#include <rowq/error.hpp>

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <limits>
#include <system_error>

namespace rowq::detail::db {

namespace {

// Maps a lock number to a file offset below the maximum, so that offset + length cannot overflow.
// The two largest numbers share a byte, which can cause a false conflict but never a missed one.
std::uint64_t byte_of(std::uint64_t number) noexcept {
    constexpr auto largest = static_cast<std::uint64_t>(std::numeric_limits<off_t>::max());
    return std::min(number & largest, largest - 1);
}

struct flock range(short type, std::uint64_t byte) noexcept {
    struct flock lock {};
    lock.l_type = type;
    lock.l_whence = SEEK_SET;
    lock.l_start = static_cast<off_t>(byte);
    lock.l_len = 1;
    return lock;
}

[[noreturn]] void fail(std::string_view text, int error = 0) {
    Error::Details details;
    if (error != 0) details.server_text = std::generic_category().message(error);
    throw Error(ErrorCode::database, text, std::move(details));
}

[[noreturn]] void fail_replaced(const std::string& path) {
    fail(fmt::format(
        "{} was removed or replaced while in use, so other processes' job locks are no "
        "longer visible; stop every process that uses this database, then start them "
        "again",
        path));
}

// Copies the database's permissions and owner to a new lock file or directory, as SQLite does for
// its auxiliary files, so that any user who can write the database can take locks. Failures are
// ignored and leave the umask's permissions.
void copy_permissions(const std::string& database, int file, bool folder) {
    struct stat status {};
    if (::stat(database.c_str(), &status) != 0) return;
    if (::geteuid() == 0 && ::fchown(file, status.st_uid, status.st_gid) != 0) return;
    const mode_t mode = status.st_mode & 0666;
    static_cast<void>(::fchmod(file, folder ? mode | (mode & 0444) >> 2 : mode));
}

// Whether `path` still names the open file. Its inode number cannot be reused while it is open.
bool is_same_file(const struct stat& opened, const std::string& path) noexcept {
    struct stat named {};
    return ::stat(path.c_str(), &named) == 0 && opened.st_dev == named.st_dev &&
           opened.st_ino == named.st_ino;
}

std::string lock_directory(const std::string& database_path) {
    return database_path.empty() ? "" : database_path + "-rowq";
}

} // namespace

OfdFileLocks::OfdFileLocks(const std::string& database_path)
    : database_(database_path), path_(lock_directory(database_path)) {}

OfdFileLocks::~OfdFileLocks() {
    for (const File& file : files_)
        if (file.descriptor >= 0) ::close(file.descriptor);
    if (folder_ >= 0) ::close(folder_);
}

std::optional<FileLock> OfdFileLocks::try_lock(std::uint64_t number) {
    const std::uint64_t byte = byte_of(number);
    const std::lock_guard lock(mutex_);
    const auto [entry, inserted] = held_.insert(byte);
    if (!inserted) return std::nullopt;
    try {
        if (lock_byte(byte)) return FileLock{*this, number};
    } catch (...) {
        held_.erase(entry);
        throw;
    }
    held_.erase(entry);
    return std::nullopt;
}

void ReleaseFileLock::operator()(OfdFileLocks* locks) const noexcept {
    const std::uint64_t byte = byte_of(number);
    const std::lock_guard lock(locks->mutex_);
    if (locks->held_.erase(byte) > 0) locks->unlock_byte(byte);
}

void OfdFileLocks::open_folder() {
    const bool created = ::mkdir(path_.c_str(), 0777) == 0;
    if (created || errno == EEXIST)
        folder_ = ::open(path_.c_str(), O_DIRECTORY | O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
    if (folder_ < 0) fail(fmt::format("cannot create or open lock directory {}", path_), errno);
    if (created) copy_permissions(database_, folder_, true);
}

const OfdFileLocks::File& OfdFileLocks::file_of(std::uint64_t byte) {
    const std::size_t number = byte % files_.size();
    File& file = files_.at(number);
    if (file.descriptor >= 0) return file;
    if (folder_ < 0) open_folder();
    constexpr int flags = O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW;
    const std::string name = std::to_string(number);
    file.path = path_ + '/' + name;
    file.descriptor = ::openat(folder_, name.c_str(), flags | O_EXCL, 0666);
    const bool created = file.descriptor >= 0;
    if (!created && errno == EEXIST) file.descriptor = ::openat(folder_, name.c_str(), flags, 0666);
    if (file.descriptor < 0 && errno == ENOENT) fail_replaced(path_);
    if (file.descriptor < 0)
        fail(fmt::format("cannot create or open lock file {}", file.path), errno);
    if (created) copy_permissions(database_, file.descriptor, false);
    file.close_on_fork.emplace(file.descriptor);
    ::fstat(file.descriptor, &file.status); // on failure, the file counts as replaced
    return file;
}

bool OfdFileLocks::lock_byte(std::uint64_t byte) {
    if (path_.empty()) return true;
    const File& file = file_of(byte);
    struct flock lock = range(F_WRLCK, byte);
    if (::fcntl(file.descriptor, F_OFD_SETLK, &lock) != 0) {
        const int error = errno;
        if (error == EAGAIN || error == EACCES) return false;
        if (error == EINVAL || error == EOPNOTSUPP || error == ENOSYS || error == ENOLCK)
            fail(
                fmt::format(
                    "the file system of {} does not support open-file-description locks, which rowq"
                    " needs to claim jobs; put the database on a local file system",
                    path_),
                error);
        fail(fmt::format("cannot lock the file {} to claim a job", file.path), error);
    }
    // Check for a replaced file after locking, so that no earlier replacement can be missed.
    if (is_same_file(file.status, file.path)) return true;
    unlock_byte(byte);
    fail_replaced(path_);
}

void OfdFileLocks::unlock_byte(std::uint64_t byte) noexcept {
    const int file = files_.at(byte % files_.size()).descriptor;
    if (file < 0) return;
    struct flock lock = range(F_UNLCK, byte);
    // Unlocking cannot fail: locked bytes of one file are never adjacent, so the kernel never has
    // to split a range.
    ::fcntl(file, F_OFD_SETLK, &lock);
}

// A new open file description also conflicts with the locks of this process.
bool file_lock_is_held(const std::string& database_path, std::uint64_t number) {
    if (database_path.empty()) return false;
    const std::uint64_t byte = byte_of(number);
    const auto path =
        fmt::format("{}/{}", lock_directory(database_path), byte % OfdFileLocks::file_count);
    const int file = ::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
    if (file < 0 && errno == ENOENT) return false;
    if (file < 0) fail(fmt::format("cannot open lock file {}", path), errno);
    struct flock lock = range(F_WRLCK, byte);
    const int error = ::fcntl(file, F_OFD_GETLK, &lock) == 0 ? 0 : errno;
    ::close(file);
    if (error != 0) fail(fmt::format("cannot query the locks of {}", path), error);
    return lock.l_type != F_UNLCK;
}

} // namespace rowq::detail::db
