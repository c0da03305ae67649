// Performs one pipelined round trip to a PostgreSQL server, with a deadline.
#pragma once

#include "db/deadline.hpp"
#include "db/postgres/handle.hpp"

#include <functional>

namespace rowq::detail::db {

enum class Arrival {
    complete,  // the server has answered everything
    timed_out, // the deadline passed first
    broken,    // the session ended
};

struct Collected {
    Arrival arrival = Arrival::broken;
    // Whether the server skipped a message because an earlier one had failed.
    bool skipped = false;
    std::size_t step = 0; // index of the message that failed
    PgAnswer failure;     // the first error, or null
};

// Takes ownership of each successful result as it arrives, so that results do not accumulate. An
// exception propagates and leaves results unread; the connection must then not be used again.
using OnAnswer = std::function<void(std::size_t step, PgAnswer answer)>;

// What collect_answers() waits for: the results of `steps` messages, and optionally a Sync.
struct Awaited {
    std::size_t steps = 0;
    bool sync = true;
    // If set, called periodically while no answer arrives. Returning true restarts the timeout.
    std::function<bool()> is_blocked = {};
};
[[nodiscard]] Collected collect_answers(
    PGconn* connection, const Awaited& awaited, Deadline deadline, const OnAnswer& on_answer);

} // namespace rowq::detail::db
