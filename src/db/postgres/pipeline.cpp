// Flushes a libpq pipeline and reads its results before a deadline.
#include "db/postgres/pipeline.hpp"

#include "db/postgres/error.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

namespace rowq::detail::db {

Error::Details Collected::details() const {
    if (!failure) return {};
    return {.sqlstate = sqlstate_of(*failure), .server_text = server_text_of(*failure)};
}

std::vector<Oid> parameter_types(const PGresult& description) {
    std::vector<Oid> types;
    for (int i = 0; i < PQnparams(&description); ++i) types.push_back(PQparamtype(&description, i));
    return types;
}

void PgPipeline::send(auto libpq_function, auto... arguments) {
    ++steps_;
    if (!send_failed_) send_failed_ = libpq_function(connection_, arguments...) != 1;
}

void PgPipeline::prepare(const std::string& name, const std::string& sql) {
    send(PQsendPrepare, name.c_str(), sql.c_str(), 0, nullptr);
}

void PgPipeline::describe(const std::string& name) { send(PQsendDescribePrepared, name.c_str()); }

void PgPipeline::execute_prepared(const PgStatement& statement, const PgLaidOut& values) {
    send(
        PQsendQueryPrepared, statement.name.c_str(), static_cast<int>(statement.parameters.size()),
        values.values, values.lengths, values.formats, statement.reads_binary ? 1 : 0);
}

void PgPipeline::execute(const char* sql, const PgStatement& statement, const PgLaidOut& values) {
    const auto& types = statement.parameters;
    send(
        PQsendQueryParams, sql, static_cast<int>(types.size()), types.data(), values.values,
        values.lengths, values.formats, statement.reads_binary ? 1 : 0);
}

bool PgPipeline::sync() {
    synced_ = true;
    return PQpipelineSync(connection_) == 1;
}

// Returns false on timeout. Interleaves reads and writes to avoid a deadlock: the server stops
// reading when its output buffer is full.
bool PgPipeline::await_result(Deadline& deadline, const IsBlocked& is_blocked) {
    for (;;) {
        if (!flushed_) flushed_ = PQflush(connection_) == 0;
        if (PQisBusy(connection_) == 0) return true;
        const auto events = static_cast<short>(flushed_ ? POLLIN : POLLIN | POLLOUT);
        const short came = wait(events, deadline, is_blocked);
        if (came == 0) return false;
        // After a read error, libpq still returns the buffered results and then the error.
        if ((came & ~POLLOUT) != 0 && PQconsumeInput(connection_) == 0) return true;
    }
}

short PgPipeline::wait(short events, Deadline& deadline, const IsBlocked& is_blocked) const {
    if (!is_blocked) return wait_for(PQsocket(connection_), events, deadline);
    using Steady = std::chrono::steady_clock;
    const auto timeout = deadline.at - deadline.since;
    Steady::duration interval = std::chrono::seconds(1);
    for (;; interval *= 2) {
        interval = std::min(interval, timeout / 3);
        const Deadline check{Steady::now() + interval, deadline.cutoff};
        const short came = wait_for(PQsocket(connection_), events, check);
        if (came != 0 || Steady::now() < check.at) return came; // ready, or shutting down
        if (check.at >= deadline.at) return 0;
        if (is_blocked()) deadline.restart();
    }
}

Collected PgPipeline::receive(
    Deadline deadline, const OnAnswer& on_answer, const IsBlocked& is_blocked) {
    Collected outcome;
    const auto finish = [&](Arrival arrival) {
        outcome.arrival = arrival;
        return std::move(outcome);
    };
    // Expect one step per message and one for the Sync. With more, the connection counts as broken.
    for (std::size_t step = 0; step <= steps_ + 1;) {
        if (!synced_ && step == steps_) return finish(Arrival::complete);
        if (!await_result(deadline, is_blocked)) return finish(Arrival::timed_out);
        PgAnswer answer(PQgetResult(connection_));
        if (!answer) { // the end of one message's results
            if (PQstatus(connection_) == CONNECTION_BAD) break;
            ++step;
            continue;
        }
        switch (PQresultStatus(answer.get())) {
        case PGRES_COMMAND_OK:
        case PGRES_TUPLES_OK:
        case PGRES_EMPTY_QUERY: on_answer(step, std::move(answer)); continue;
        case PGRES_PIPELINE_ABORTED: outcome.skipped = true; continue;
        case PGRES_PIPELINE_SYNC: return finish(Arrival::complete);
        default: break;
        }
        const bool ended = ends_session(*answer);
        // Keep the first error: the server's explains more than libpq's "closed the connection
        // unexpectedly" that follows it.
        if (!outcome.failure) {
            outcome.step = step;
            outcome.failure = std::move(answer);
        }
        if (ended) break;
    }
    return finish(Arrival::broken);
}

} // namespace rowq::detail::db
