// FileLocks implemented with open file description (OFD) locks.
#pragma once

#include "core/storage/db/database.hpp"
#include "core/storage/db/fork.hpp"

#include <sys/stat.h>

#include <array>
#include <cstdint>
#include <memory_resource>
#include <mutex>
#include <optional>
#include <string>
#include <unordered_set>

namespace rowq::detail::db {

// Locks are spread over 64 empty files in the directory `<database>-rowq`, because the kernel scans
// all locks of a file on every lock and unlock (100 us or more for 10,000 locks).
//
// The directory may be deleted only while no process uses it: a process that recreated it would not
// see the locks on the old files. If it is deleted anyway, try_lock() detects that and throws
// `database` until the process restarts. Existing locks are kept, but no new lock is granted that
// another process might also hold.
//
// Each process has one open file description per file. Locks belong to the description, so forked
// children must not keep a copy.
class OfdFileLocks final : public FileLocks {
public:
    static constexpr std::size_t file_count = 64;

    // Files are opened lazily by try_lock(). An empty path means an in-memory database, which needs
    // only in-process locks.
    explicit OfdFileLocks(const std::string& database_path);
    ~OfdFileLocks() override;
    OfdFileLocks(const OfdFileLocks&) = delete;
    OfdFileLocks& operator=(const OfdFileLocks&) = delete;

    [[nodiscard]] std::optional<FileLock> try_lock(std::uint64_t number) override;

private:
    friend ReleaseFileLock;
    struct File {
        int descriptor = -1; // opened on first use
        std::string path = {};
        struct stat status = {};
        std::optional<CloseOnFork> close_on_fork;
    };

    void open_folder();
    [[nodiscard]] const File& file_of(std::uint64_t byte);
    [[nodiscard]] bool lock_byte(std::uint64_t byte);
    void unlock_byte(std::uint64_t byte) noexcept;

    const std::string database_;
    const std::string path_; // the lock directory; empty for an in-memory database
    std::mutex mutex_;
    int folder_ = -1;
    std::array<File, file_count> files_;
    std::pmr::unsynchronized_pool_resource entries_; // avoids a heap allocation per job
    std::pmr::unordered_set<std::uint64_t> held_{&entries_};
};

// Whether any process holds a lock of this database. Takes no lock and creates no file. Always
// false for an in-memory database. Throws `database` if the lock file is unreadable.
[[nodiscard]] bool file_lock_is_held(const std::string& database_path, std::uint64_t number);

} // namespace rowq::detail::db
