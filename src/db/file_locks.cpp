// RAII ownership of a file lock.
#include "db/file_locks.hpp"

#include <utility>

namespace rowq::detail::db {

FileLock::FileLock(FileLock&& other) noexcept
    : holds_(std::exchange(other.holds_, nullptr)), number_(other.number_) {}

FileLock& FileLock::operator=(FileLock&& other) noexcept {
    if (this != &other) {
        release();
        holds_ = std::exchange(other.holds_, nullptr);
        number_ = other.number_;
    }
    return *this;
}

FileLock::~FileLock() { release(); }

void FileLock::release() noexcept {
    if (FileLocks* const holds = std::exchange(holds_, nullptr)) holds->release(number_);
}

} // namespace rowq::detail::db
