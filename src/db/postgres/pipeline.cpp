// Flushes a libpq pipeline and reads its results before a deadline.
#include "db/postgres/pipeline.hpp"

#include "db/postgres/error.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

namespace rowq::detail::db {

namespace {

// Interleaves reads and writes to avoid a deadlock: the server stops reading when its output buffer
// is full.
class Exchange {
public:
    Exchange(PGconn* connection, Deadline deadline, const std::function<bool()>& is_blocked)
        : connection_(connection), deadline_(deadline), is_blocked_(is_blocked) {}

    // Waits for the next result. Returns false on timeout. A null `answer` marks the end of one
    // message's results.
    [[nodiscard]] bool next(PgAnswer& answer) {
        for (;;) {
            flush();
            if (PQisBusy(connection_) == 0) break;
            const auto events = static_cast<short>(all_sent_ ? POLLIN : POLLIN | POLLOUT);
            const short came = wait(events);
            if (came == 0) return false;
            // After a read error, libpq still returns the buffered results and then the error.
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
            if (came != 0 || Steady::now() < check.at) return came; // ready, or shutting down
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

// Processes one result. Returns true at the Sync or when the connection has ended.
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
    // Keep the first error: the server's explains more than libpq's "closed the connection
    // unexpectedly" that follows it.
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
    // Expect one step per message and one for the Sync. With more, the connection counts as broken.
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
