// Holds on rows and keys across processes, for a database that has neither row locks nor session locks.
#pragma once

#include <cstdint>
#include <optional>

namespace rowq::detail::db {

class FileLocks;

// One number held. Released when destroyed, and by the kernel when the process dies.
class FileLock {
public:
    FileLock() = default;
    FileLock(FileLocks& holds, std::uint64_t number) noexcept : holds_(&holds), number_(number) {}
    FileLock(FileLock&& other) noexcept;
    FileLock& operator=(FileLock&& other) noexcept;
    ~FileLock();
    void release() noexcept;
    [[nodiscard]] explicit operator bool() const noexcept { return holds_ != nullptr; }

private:
    FileLocks* holds_ = nullptr;
    std::uint64_t number_ = 0;
};

// Exclusive holds on 63-bit numbers: within the process by a set, across processes by open-file-description locks (F_OFD_SETLK) on one
// byte of a file beside the database. All brokers of a process that open the same database (whatever the spelling of its path) share
// one Holds. Safe to use from any thread.
class FileLocks {
public:
    virtual ~FileLocks() = default;

    // Without waiting; empty if someone holds the number. The top bit is ignored. Throws `database` if the file cannot be locked.
    [[nodiscard]] virtual std::optional<FileLock> try_lock(std::uint64_t number) = 0;

private:
    friend class FileLock;
    virtual void release(std::uint64_t number) noexcept = 0;
};

} // namespace rowq::detail::db
