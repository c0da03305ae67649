// SQLite records the process's file locks in a table keyed by device and inode. A child inherits
// the table but not the locks, so even a new connection would skip locking (and lose commits when
// the parent deletes the write-ahead log) or wait for a writer thread that does not exist.
// Closing the inherited connections is no remedy: their rollback writes to shared memory.
//
// The child therefore reports a different device number to SQLite for the parent's databases, which
// gives new connections a fresh table entry.
#include "db/sqlite/fork.hpp"

#include "db/fork.hpp"

#include <pthread.h>
#include <sqlite3.h>
#include <sys/stat.h>

#include <array>
#include <mutex>
#include <set>
#include <utility>

namespace rowq::detail::db {

namespace {

struct SqliteForkState {
    using Files = std::set<std::pair<dev_t, ino_t>>;
    std::mutex mutex;
    Files opened;    // databases opened by this process; guarded by mutex
    Files inherited; // databases opened by ancestor processes; constant after fork()
};
SqliteForkState* sqlite_fork_state = nullptr; // never destroyed: SQLite may be used during exit()

// Held across fork() so that the child does not inherit them locked. In SQLite's locking order.
constexpr std::array sqlite_global_mutexes{SQLITE_MUTEX_STATIC_OPEN, SQLITE_MUTEX_STATIC_PRNG,
                                           SQLITE_MUTEX_STATIC_MAIN, SQLITE_MUTEX_STATIC_VFS1,
                                           SQLITE_MUTEX_STATIC_LRU,  SQLITE_MUTEX_STATIC_PMEM,
                                           SQLITE_MUTEX_STATIC_MEM};

void lock_sqlite_globals() {
    sqlite_fork_state->mutex.lock();
    for (const int id : sqlite_global_mutexes) sqlite3_mutex_enter(sqlite3_mutex_alloc(id));
}

void unlock_sqlite_globals() {
    for (const int id : sqlite_global_mutexes) sqlite3_mutex_leave(sqlite3_mutex_alloc(id));
    sqlite_fork_state->mutex.unlock();
}

// Wraps SQLite's stat() or fstat(), whose first parameter is a File.
template <class File>
void remap_inherited_devices(sqlite3_vfs& vfs, const char* system_call) {
    using Stat = int (*)(File, struct stat*);
    static Stat original = nullptr;
    if (original != nullptr) return; // an ancestor process has already installed the wrapper
    original = reinterpret_cast<Stat>(vfs.xGetSystemCall(&vfs, system_call));
    const Stat wrapper = [](File file, struct stat* status) {
        const int result = original(file, status);
        if (result == 0 && sqlite_fork_state->inherited.contains({status->st_dev, status->st_ino}))
            status->st_dev ^= dev_t{fork_depth()} << 48U; // Linux leaves these bits unused
        return result;
    };
    vfs.xSetSystemCall(&vfs, system_call, reinterpret_cast<sqlite3_syscall_ptr>(wrapper));
}

void reset_sqlite_in_child() {
    unlock_sqlite_globals();
    sqlite_fork_state->inherited.merge(sqlite_fork_state->opened);
    if (sqlite3_vfs* const vfs = sqlite3_vfs_find("unix")) {
        remap_inherited_devices<const char*>(*vfs, "stat");
        remap_inherited_devices<int>(*vfs, "fstat");
    }
}

} // namespace

void prepare_sqlite_for_fork(const std::string& path) {
    [[maybe_unused]] static const int registered = [] {
        sqlite_fork_state = &process_local<SqliteForkState>(); // children keep this instance
        return pthread_atfork(lock_sqlite_globals, unlock_sqlite_globals, reset_sqlite_in_child);
    }();
    struct stat status {};
    if (::stat(path.c_str(), &status) != 0) return;
    const std::lock_guard lock(sqlite_fork_state->mutex);
    sqlite_fork_state->opened.emplace(status.st_dev, status.st_ino);
}

} // namespace rowq::detail::db
