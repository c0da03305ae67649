#include "handlers/exec/kill_session.hpp"

#include "core/foundation/platform/processes.hpp"

#include <csignal>

namespace rowq::handlers {

bool signal_session(pid_t session, int signal) {
    bool found = false;
    for (const pid_t process : platform::processes_in_session(session))
        found = kill(process, signal) == 0 || found;
    // The list is empty if file descriptors have run out, so fall back to signalling the session
    // leader's process group.
    if (!found) kill(-session, signal);
    return found;
}

// Repeats the scan, because a process may fork between being found and being killed.
void kill_session(pid_t session) {
    for (int tries = 0; tries < 20 && signal_session(session, SIGKILL); ++tries) {
    }
}

} // namespace rowq::handlers
