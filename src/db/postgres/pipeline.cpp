// One round trip with a PostgreSQL server: messages out, answers in, with an end to every wait.
#include "db/postgres/pipeline.hpp"

#include "db/postgres/error.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

namespace rowq::detail::db {

namespace {

// Drives the socket in both directions: a server that cannot get rid of its answers stops reading.
class Exchange {
public:
    Exchange(PGconn* connection, Deadline deadline, const std::function<bool()>& is_blocked)
        : connection_(connection), deadline_(deadline), is_blocked_(is_blocked) {}

    // Returns false when the deadline has passed. The answer may be null: the end of a message's answers.
    [[nodiscard]] bool next(PgAnswer& answer) {
        for (;;) {
            flush();
            if (PQisBusy(connection_) == 0) break;
            const auto events = static_cast<short>(all_sent_ ? POLLIN : POLLIN | POLLOUT);
            const short came = wait(events);
            if (came == 0) return false;
            // After a failure libpq still hands out what had arrived, and then its own word for the failure.
            if ((came & ~POLLOUT) != 0 && PQconsumeInput(connection_) == 0) break;
        }
        answer.reset(PQgetResult(connection_));
        return true;
    }

private:
    [[nodiscard]] short wait(short events) {
        if (!is_blocked_) return wait_for(PQsocket(connection_), events, deadline_);
        using Steady = std::chrono::steady_clock;
        const auto timeout = deadline_.at - deadline_.since;
        Steady::duration interval = std::chrono::seconds(1);
        for (;; interval *= 2) {
            interval = std::min(interval, timeout / 3);
            const Deadline check{Steady::now() + interval, deadline_.cutoff};
            const short came = wait_for(PQsocket(connection_), events, check);
            if (came != 0 || Steady::now() < check.at) return came; // answered or cut off
            if (check.at >= deadline_.at) return 0;
            if (is_blocked_()) deadline_.restart();
        }
    }

    void flush() {
        if (!all_sent_) all_sent_ = PQflush(connection_) == 0;
    }

    PGconn* connection_;
    Deadline deadline_;
    const std::function<bool()>& is_blocked_;
    bool all_sent_ = false;
};

// Reads one answer after the other; false while there are more.
bool at_end(
    Collected& result, std::size_t& step, PGconn* connection, PgAnswer answer,
    const OnAnswer& on_answer) {
    if (!answer) {
        ++step;
        return PQstatus(connection) == CONNECTION_BAD;
    }
    switch (PQresultStatus(answer.get())) {
    case PGRES_COMMAND_OK:
    case PGRES_TUPLES_OK:
    case PGRES_EMPTY_QUERY: on_answer(step, std::move(answer)); return false;
    case PGRES_PIPELINE_SYNC: result.arrival = Arrival::complete; return true;
    case PGRES_PIPELINE_ABORTED: result.skipped = true; return false;
    default: break;
    }
    const bool ended = ends_session(*answer);
    // What the server said last is worth more than libpq's "closed the connection unexpectedly".
    if (!result.failure) {
        result.step = step;
        result.failure = std::move(answer);
    }
    return ended;
}

} // namespace

Collected collect_answers(
    PGconn* connection, const Awaited& awaited, Deadline deadline, const OnAnswer& on_answer) {
    Collected result;
    Exchange exchange(connection, deadline, awaited.is_blocked);
    // One end of answers a message and one for the sync: more would mean that we lost count.
    for (std::size_t step = 0; step <= awaited.steps + 1;) {
        if (!awaited.sync && step == awaited.steps) {
            result.arrival = Arrival::complete;
            break;
        }
        PgAnswer answer;
        if (!exchange.next(answer)) {
            result.arrival = Arrival::timed_out;
            break;
        }
        if (at_end(result, step, connection, std::move(answer), on_answer)) break;
    }
    return result;
}

} // namespace rowq::detail::db
