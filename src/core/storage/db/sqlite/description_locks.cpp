#include "core/storage/db/sqlite/description_locks.hpp"

#include "core/foundation/base/never_destroyed.hpp"
#include "core/foundation/base/unique_handle.hpp"

#include <rowq/error.hpp>
#include <rowq/native/sqlite.hpp>

#include <dlfcn.h>
#include <fcntl.h>
#include <pthread.h>
#include <sqlite3.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdarg>
#include <map>
#include <mutex>
#include <new>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace rowq::detail::db {

namespace {

#ifdef F_OFD_SETLK
constexpr bool has_description_locks = true;
int description_lock_command(int command) noexcept {
    if (command == F_GETLK) return F_OFD_GETLK;
    return command == F_SETLK ? F_OFD_SETLK : F_OFD_SETLKW;
}
#else
constexpr bool has_description_locks = false;
int description_lock_command(int command) noexcept { return command; }
#endif

// All descriptors that this copy of SQLite has for one file. Not thread safe.
//
// SQLite may lock through one descriptor and unlock through another, so all locks go to a single
// lock descriptor. SQLite never sees that one, because it maps files into memory, and a forked
// child's copy of a mapping would keep the description's locks after the parent has died.
class LockableFile {
public:
    // Takes ownership of a newly opened descriptor. `access` is O_RDONLY or O_RDWR.
    void add(int descriptor, int access) {
        OpenFile added{descriptor, access};
        if (lock_.number < 0 || (access == O_RDWR && needs_lock_descriptor()))
            std::swap(lock_, added);
        if (added.number >= 0) others_.push_back(added);
    }

    // Whether add() would make a writable descriptor the lock descriptor, as write locks require.
    [[nodiscard]] bool needs_lock_descriptor() const noexcept {
        return lock_.access != O_RDWR && !is_used();
    }
    [[nodiscard]] int lock_descriptor() const noexcept { return lock_.number; }

    // Returns an unused descriptor for SQLite to use until give_back().
    [[nodiscard]] std::optional<int> lend(int access) noexcept {
        for (OpenFile& other : others_)
            if (other.access == access && !std::exchange(other.is_lent, true)) return other.number;
        return std::nullopt;
    }

    void give_back(int descriptor) noexcept {
        for (OpenFile& other : others_)
            if (other.number == descriptor) other.is_lent = false;
        // SQLite relies on close() to release its last lock on the -shm file.
        if (!is_used()) static_cast<void>(lock_whole_file(F_UNLCK));
    }

    // Closes all descriptors and returns true, unless that could release the other copy's locks.
    //
    // A write lock on the whole file proves that nobody has a lock, and lets nobody take one. It
    // ends with the last close(), after the kernel has released the process's POSIX locks. To other
    // connections it looks like the lock that SQLite itself takes to close a WAL database.
    // A file that the process may not write cannot be locked that way, and stays open until deleted.
    [[nodiscard]] bool try_close() noexcept {
        if (is_used()) return false;
        if (!(lock_.access == O_RDWR ? lock_whole_file(F_WRLCK) : is_deleted())) return false;
        close_unlent();
        return true;
    }

    // Closes the descriptors that SQLite does not use, and the lock descriptor last.
    void close_unlent() noexcept {
        for (const OpenFile& other : others_)
            if (!other.is_lent) ::close(other.number);
        ::close(lock_.number);
    }

private:
    struct OpenFile {
        int number = -1;
        int access = O_RDONLY;
        bool is_lent = false;
    };

    [[nodiscard]] bool is_used() const noexcept {
        return std::ranges::any_of(others_, &OpenFile::is_lent);
    }

    [[nodiscard]] bool is_deleted() const noexcept {
        struct stat status {};
        return ::fstat(lock_.number, &status) == 0 && status.st_nlink == 0;
    }

    [[nodiscard]] bool lock_whole_file(short type) const noexcept {
        struct flock lock {};
        lock.l_type = type;
        lock.l_whence = SEEK_SET;
        return ::fcntl(lock_.number, description_lock_command(F_SETLK), &lock) == 0;
    }

    OpenFile lock_;
    std::vector<OpenFile> others_;
};

// Keeps a database from becoming a standard stream, where a stray message would overwrite it.
// SQLite does the same after open(), but does not know the lock descriptors.
void occupy_standard_streams() noexcept {
    for (const int stream : {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO})
        if (::fcntl(stream, F_GETFD) < 0) static_cast<void>(::open("/dev/null", O_RDONLY));
}

// The files that this copy of SQLite has open, or has closed while somebody had a lock on them. Each
// open() and close() tries again to close the latter. Thread safe.
class LockableFiles {
public:
    // A child shares its parent's descriptions, and would keep their locks after the parent has
    // died. It has no POSIX locks yet, so it can close descriptors freely. CloseOnFork is not enough
    // here: it would miss a fork() between opening a descriptor and registering it.
    LockableFiles() {
        pthread_atfork(
            [] { instance().mutex_.lock(); }, [] { instance().mutex_.unlock(); },
            [] {
                LockableFiles& self = instance();
                for (auto& [identity, file] : self.files_) file.close_unlent();
                self.files_.clear();
                self.lent_.clear();
                self.mutex_.unlock();
            });
    }

    [[nodiscard]] static LockableFiles& instance() {
        static auto& files = never_destroyed<LockableFiles>();
        return files;
    }

    // Returns a descriptor, or -1 with errno set.
    [[nodiscard]] int open(const char* path, int flags, int mode) {
        struct stat status {};
        const bool exists =
            ((flags & O_NOFOLLOW) != 0 ? ::lstat(path, &status) : ::stat(path, &status)) == 0;
        // Nobody locks folders, devices, or temporary files, which SQLite creates with O_EXCL.
        if ((flags & O_EXCL) != 0 || (exists && !S_ISREG(status.st_mode)))
            return ::open(path, flags, mode);

        const std::lock_guard lock(mutex_);
        close_unused();
        occupy_standard_streams();
        const int access = flags & O_ACCMODE;
        auto found = exists ? files_.find({status.st_dev, status.st_ino}) : files_.end();
        LockableFile* file = found != files_.end() ? &found->second : nullptr;
        if (file == nullptr || file->needs_lock_descriptor()) {
            // Even a reader needs a writable lock descriptor, to be able to close the file.
            LockableFile* const writable = add(path, (flags & ~O_ACCMODE) | O_RDWR, mode);
            if (writable != nullptr || access == O_RDWR) file = writable;
        }
        for (;;) {
            if (const auto descriptor = file != nullptr ? file->lend(access) : std::nullopt) {
                lent_[*descriptor] = file;
                return *descriptor;
            }
            file = add(path, flags, mode);
            if (file == nullptr) return -1;
        }
    }

    int close(int descriptor) noexcept {
        {
            const std::lock_guard lock(mutex_);
            if (const auto lent = lent_.extract(descriptor)) {
                lent.mapped()->give_back(descriptor);
                close_unused();
                return 0;
            }
        }
        return ::close(descriptor);
    }

    // The result stays open for as long as `descriptor` does.
    [[nodiscard]] std::optional<int> lock_descriptor_of(int descriptor) noexcept {
        const std::lock_guard lock(mutex_);
        const auto lent = lent_.find(descriptor);
        if (lent == lent_.end()) return std::nullopt;
        return lent->second->lock_descriptor();
    }

private:
    // Opens another descriptor. Returns its file, which is a different one each time if the path is
    // being replaced, or null with errno set.
    [[nodiscard]] LockableFile* add(const char* path, int flags, int mode) {
        const int descriptor = ::open(path, flags | O_CLOEXEC, mode);
        struct stat status {};
        if (descriptor < 0 || ::fstat(descriptor, &status) != 0) return nullptr;
        LockableFile& file = files_[{status.st_dev, status.st_ino}];
        file.add(descriptor, flags & O_ACCMODE);
        return &file;
    }

    void close_unused() noexcept {
        for (auto entry = files_.begin(); entry != files_.end();)
            entry = entry->second.try_close() ? files_.erase(entry) : std::next(entry);
    }

    std::mutex mutex_; // held across fork()
    std::map<std::pair<dev_t, ino_t>, LockableFile> files_;
    std::map<int, LockableFile*> lent_;
};

int open_for_sqlite(const char* path, int flags, int mode) noexcept try {
    return LockableFiles::instance().open(path, flags, mode);
} catch (const std::bad_alloc&) {
    errno = ENOMEM;
    return -1;
}

int close_for_sqlite(int descriptor) noexcept {
    return LockableFiles::instance().close(descriptor);
}

// NOLINTNEXTLINE(cert-dcl50-cpp): SQLite calls it as a variadic function
int fcntl_for_sqlite(int descriptor, int command, ...) noexcept {
    std::va_list arguments;
    va_start(arguments, command);
    void* const argument = va_arg(arguments, void*); // SQLite always passes one
    va_end(arguments);
    const bool is_lock = command == F_GETLK || command == F_SETLK || command == F_SETLKW;
    const auto lock_descriptor =
        is_lock ? LockableFiles::instance().lock_descriptor_of(descriptor) : std::nullopt;
    if (!lock_descriptor) return ::fcntl(descriptor, command, argument);
    static_cast<struct flock*>(argument)->l_pid = 0; // required, and SQLite leaves it unset
    return ::fcntl(*lock_descriptor, description_lock_command(command), argument);
}

// Whether this copy of SQLite is known to have no connection. Each connection holds memory, but a
// library that was built without memory statistics does not count it.
bool sqlite_is_unused() noexcept {
    if (sqlite3_memory_used() != 0) return false;
    void* const sample = sqlite3_malloc(1);
    const bool counts = sqlite3_memory_used() != 0;
    sqlite3_free(sample);
    return counts;
}

// SQLite keeps calling the replacements after a host has unloaded the plugin that contains rowq.
void keep_this_code_loaded() noexcept {
    Dl_info found{};
    if (::dladdr(reinterpret_cast<void*>(&open_for_sqlite), &found) != 0)
        static_cast<void>(::dlopen(found.dli_fname, RTLD_LAZY | RTLD_NOLOAD | RTLD_NODELETE));
}

} // namespace

void prepare_description_locks_for_fork() { static_cast<void>(LockableFiles::instance()); }

// A new connection first takes memory, and then SQLite's main mutex to find its VFS. So one that another thread is
// opening is either seen here, or opens its file after the calls have been replaced.
std::string_view try_to_isolate_locks() {
    if (!has_description_locks) return "this system has no open file description locks";
    sqlite3_vfs* const vfs = sqlite3_vfs_find("unix");
    if (vfs == nullptr) return "it has no VFS named unix";
    prepare_description_locks_for_fork();
    static constinit bool is_isolated = false; // guarded by that mutex
    {
        const UniqueHandle<sqlite3_mutex, sqlite3_mutex_leave> held(
            sqlite3_mutex_alloc(SQLITE_MUTEX_STATIC_MAIN));
        sqlite3_mutex_enter(held.get());
        if (is_isolated) return {};
        // The POSIX locks of an existing connection could no longer be released.
        if (!sqlite_is_unused()) return "it may already have open connections";
        // All of SQLite's unix VFSs share one table of system calls.
        vfs->xSetSystemCall(vfs, "open", reinterpret_cast<sqlite3_syscall_ptr>(&open_for_sqlite));
        vfs->xSetSystemCall(vfs, "close", reinterpret_cast<sqlite3_syscall_ptr>(&close_for_sqlite));
        vfs->xSetSystemCall(vfs, "fcntl", reinterpret_cast<sqlite3_syscall_ptr>(&fcntl_for_sqlite));
        is_isolated = true;
    }
    keep_this_code_loaded();
    return {};
}

} // namespace rowq::detail::db

void rowq::native::isolate_sqlite_locks() {
    const std::string obstacle(detail::db::try_to_isolate_locks());
    if (obstacle.empty()) return;
    throw Error(
        ErrorCode::invalid_config,
        "two copies of SQLite in one process would break each other's locks and lose data, and "
        "rowq cannot isolate its copy because " +
            obstacle + "; link everything to one shared libsqlite3, or use a database server");
}
