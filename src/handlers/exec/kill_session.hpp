// Signals all processes in a command's session, whatever their process group.
#pragma once

#include <sys/types.h>

namespace rowq::handlers {

// Sends `signal` to every process in the session. Returns true if any was found and signalled.
bool signal_session(pid_t session, int signal);

// Sends SIGKILL to every process in the session, including those forked meanwhile.
void kill_session(pid_t session);

} // namespace rowq::handlers
