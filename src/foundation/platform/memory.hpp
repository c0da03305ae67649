// The memory that this process uses. The function is inline, because the Python extension may be
// linked with a shared library, which does not export this folder.
#pragma once

#include <unistd.h>

#include <cstddef>
#include <fstream>

#ifdef __APPLE__
#include <libproc.h>
#endif

namespace rowq::platform {

// The current resident set in bytes, or 0 if the system does not tell. POSIX has only the peak.
[[nodiscard]] inline std::size_t resident_bytes() {
#ifdef __APPLE__
    proc_taskinfo task{};
    proc_pidinfo(getpid(), PROC_PIDTASKINFO, 0, &task, sizeof task);
    return task.pti_resident_size;
#else
    std::size_t total = 0, resident = 0; // pages
    std::ifstream("/proc/self/statm") >> total >> resident;
    return resident * static_cast<std::size_t>(sysconf(_SC_PAGESIZE));
#endif
}

} // namespace rowq::platform
