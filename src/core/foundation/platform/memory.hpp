// The memory that processes use.
#pragma once

#include <unistd.h>

#include <cstddef>
#include <cstdlib>
#include <fstream>
#include <string>
#include <string_view>

#ifdef __APPLE__
#include <libproc.h>
#elif defined(__GLIBC__)
#include <malloc.h>
#endif

namespace rowq::platform {

// The current resident set in bytes, or 0 if the system does not tell. POSIX has only the peak.
[[nodiscard]] inline std::size_t resident_bytes(pid_t process) {
#ifdef __APPLE__
    proc_taskinfo task{};
    proc_pidinfo(process, PROC_PIDTASKINFO, 0, &task, sizeof task);
    return task.pti_resident_size;
#else
    std::size_t total = 0, resident = 0; // pages
    std::ifstream("/proc/" + std::to_string(process) + "/statm") >> total >> resident;
    return resident * static_cast<std::size_t>(sysconf(_SC_PAGESIZE));
#endif
}

// Makes the threads of this process share `count` arenas of glibc's malloc, instead of up to eight
// for each core. An arena reuses only its own free memory, so threads that take turns at large
// allocations leave every arena at its peak size. Call this before any thread starts. It does
// nothing with another C library, or if the environment sets the limit (see mallopt(3)).
inline void limit_malloc_arenas([[maybe_unused]] int count) noexcept {
#ifdef __GLIBC__
    const char* const variable = std::getenv("GLIBC_TUNABLES");
    const std::string_view tunables = variable != nullptr ? variable : "";
    if (tunables.find("glibc.malloc.arena_max=") != std::string_view::npos) return;
    if (std::getenv("MALLOC_ARENA_MAX") == nullptr) mallopt(M_ARENA_MAX, count);
#endif
}

} // namespace rowq::platform
