#include "storage/db/sqlite/lock_holder.hpp"

#include <fmt/format.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include <cstdlib>
#include <fstream>
#include <sstream>

namespace rowq::detail::db {

namespace {

// The byte of the -shm file that a writer locks, as defined by SQLite's file format.
constexpr long write_lock_byte = 120;

std::string process(long id) {
    if (id == ::getpid()) return "another transaction of this process";
    std::string name;
    std::getline(std::ifstream(fmt::format("/proc/{}/comm", id)), name);
    return fmt::format("process {}{}", id, name.empty() ? "" : fmt::format(" ({})", name));
}

} // namespace

// Reads /proc/locks, because opening and closing the -shm file would release this process's own
// locks on it. Waiters have "->" after the line number; a holder's line looks like this:
//   1: POSIX  ADVISORY  WRITE 4711 fe:00:1234567 120 120
std::string sqlite_lock_holder(const std::string& database_path) {
    struct stat status {};
    if (::stat((database_path + "-shm").c_str(), &status) != 0) return "";
    const std::string file =
        fmt::format("{:02x}:{:02x}:{}", major(status.st_dev), minor(status.st_dev), status.st_ino);
    std::ifstream locks("/proc/locks");
    for (std::string line; std::getline(locks, line);) {
        std::istringstream words(line);
        std::string number, kind, strictness, access, place, end;
        long id = 0;
        long first = 0;
        if (!(words >> number >> kind >> strictness >> access >> id >> place >> first >> end))
            continue;
        const bool reaches =
            end == "EOF" || std::strtol(end.c_str(), nullptr, 10) >= write_lock_byte;
        if (place == file && access == "WRITE" && first <= write_lock_byte && reaches && id > 0)
            return process(id);
    }
    return "";
}

} // namespace rowq::detail::db
