// Cross-process locks on rows and keys for SQLite, which has no row locks or advisory locks.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>

namespace rowq::detail::db {

class OfdFileLocks;

struct ReleaseFileLock {
    std::uint64_t number = 0;
    void operator()(OfdFileLocks* locks) const noexcept;
};

// Owns a lock from FileLocks. Released by the destructor, or by the kernel if the process dies.
class FileLock {
public:
    FileLock() = default;
    FileLock(OfdFileLocks& locks, std::uint64_t number) noexcept : locks_(&locks, {number}) {}
    void release() noexcept { locks_.reset(); }
    [[nodiscard]] explicit operator bool() const noexcept { return locks_ != nullptr; }

private:
    std::unique_ptr<OfdFileLocks, ReleaseFileLock> locks_;
};

// Exclusive locks identified by 63-bit numbers. A set excludes other threads; a one-byte open file
// description lock (F_OFD_SETLK) on a file next to the database excludes other processes. All
// brokers in a process that open the same database share the locks, however its path is spelled.
// Thread safe.
class FileLocks {
public:
    virtual ~FileLocks() = default;

    // Returns empty, without waiting, if the number is already locked. The top bit is ignored.
    // Throws `database` if the lock file is unusable.
    [[nodiscard]] virtual std::optional<FileLock> try_lock(std::uint64_t number) = 0;
};

} // namespace rowq::detail::db
