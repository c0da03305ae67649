#include "core/storage/db/sqlite/lock_holder.hpp"

#include "core/foundation/platform/files.hpp"

#include <fmt/format.h>
#include <unistd.h>

namespace rowq::detail::db {

std::string sqlite_lock_holder(const std::string& database_path) {
    // The byte of the -shm file that a writer locks, as defined by SQLite's file format.
    constexpr long write_lock_byte = 120;
    const auto holder = platform::write_lock_holder(database_path + "-shm", write_lock_byte);
    if (!holder) return "";
    if (holder->process == ::getpid()) return "another transaction of this process";
    if (holder->name.empty()) return fmt::format("process {}", holder->process);
    return fmt::format("process {} ({})", holder->process, holder->name);
}

} // namespace rowq::detail::db
