// One round trip with a PostgreSQL server: messages out, answers in, with an end to every wait.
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
    bool skipped =
        false; // an answer says that its message was not run, since one before it had failed
    std::size_t step = 0; // of the failure: which of the messages it answers
    PgAnswer failure;     // the first; empty if none came
};

// Told of each success as it arrives, and frees it, so that answers do not pile up. What it throws passes through and leaves the session amid the exchange,
// not to be used again.
using OnAnswer = std::function<void(std::size_t step, PgAnswer answer)>;

// Reads the answers to so many messages, and to the sync that was queued behind them.
struct Awaited {
    std::size_t steps = 0;
    bool sync = true;
    // If set, called periodically while no answer arrives. Returning true restarts the timeout.
    std::function<bool()> is_blocked = {};
};
[[nodiscard]] Collected collect_answers(
    PGconn* connection, const Awaited& awaited, Deadline deadline, const OnAnswer& on_answer);

} // namespace rowq::detail::db
