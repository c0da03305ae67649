// Finds a session's processes by scanning /proc, since the kernel offers no direct list.
#include "exec/kill_session.hpp"

#include <dirent.h>

#include <csignal>
#include <cstdlib>
#include <fstream>
#include <memory>
#include <sstream>
#include <string>
#include <utility>

namespace rowq::cli {

namespace {

// Returns a process's session id and whether it is alive, or {0, false} if it no longer exists.
std::pair<pid_t, bool> session_of(const char* process) {
    std::ifstream file(std::string("/proc/") + process + "/stat");
    std::string text;
    std::getline(file, text);
    const auto name_end = text.rfind(')'); // the process name may itself contain ')'
    if (name_end == std::string::npos) return {0, false};
    std::istringstream rest(text.substr(name_end + 1));
    char state = 0;
    pid_t parent = 0, group = 0, session = 0;
    rest >> state >> parent >> group >> session;
    return {session, state != 'Z' && state != 'X'};
}

} // namespace

bool signal_session(pid_t session, int signal) {
    bool found = false;
    const std::unique_ptr<DIR, int (*)(DIR*)> processes(opendir("/proc"), closedir);
    while (const dirent* entry = processes ? readdir(processes.get()) : nullptr) {
        if (entry->d_name[0] < '1' || entry->d_name[0] > '9') continue;
        if (session_of(entry->d_name) != std::pair{session, true}) continue;
        found = kill(std::atoi(entry->d_name), signal) == 0 || found;
    }
    // Scanning /proc finds nothing if file descriptors have run out, so fall back to signalling the
    // session leader's process group.
    if (!found) kill(-session, signal);
    return found;
}

// Repeats the scan, because a process may fork between being found and being killed.
void kill_session(pid_t session) {
    for (int tries = 0; tries < 20 && signal_session(session, SIGKILL); ++tries) {
    }
}

} // namespace rowq::cli
