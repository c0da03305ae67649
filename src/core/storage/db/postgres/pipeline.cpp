// Flushes a libpq pipeline and reads its results before a deadline.
#include "core/storage/db/postgres/pipeline.hpp"

#include "core/storage/db/postgres/error.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

namespace rowq::detail::db {

Error::Details PipelineOutcome::details() const {
    if (!failure) return {};
    return {.sqlstate = sqlstate_of(*failure), .server_text = server_text_of(*failure)};
}

bool PipelineOutcome::has_stopped_before(std::size_t later_step) const {
    return failure && step < later_step && is_answer_of_server(*failure);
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

void PgPipeline::execute_prepared(const PgStatement& statement, const PgParameterArrays& values) {
    send(
        PQsendQueryPrepared, statement.name.c_str(), static_cast<int>(statement.parameters.size()),
        values.values, values.lengths, values.formats, statement.reads_binary ? 1 : 0);
}

void PgPipeline::execute(
    const char* sql, const PgStatement& statement, const PgParameterArrays& values) {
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
        const short ready = wait(events, deadline, is_blocked);
        if (ready == 0) return false;
        // After a read error, libpq still returns the buffered results and then the error.
        if ((ready & ~POLLOUT) != 0 && PQconsumeInput(connection_) == 0) return true;
    }
}

short PgPipeline::wait(short events, Deadline& deadline, const IsBlocked& is_blocked) const {
    if (!is_blocked) return wait_for(PQsocket(connection_), events, deadline);
    using Steady = std::chrono::steady_clock;
    const auto timeout = deadline.at - deadline.since;
    Steady::duration interval = std::chrono::seconds(1);
    for (;; interval *= 2) {
        interval = std::min(interval, timeout / 3);
        const Deadline check{Steady::now() + interval, deadline.shutdown};
        const short ready = wait_for(PQsocket(connection_), events, check);
        if (ready != 0 || Steady::now() < check.at) return ready; // ready, or shutting down
        if (check.at >= deadline.at) return 0;
        if (is_blocked()) deadline.restart();
    }
}

PipelineOutcome PgPipeline::receive(
    Deadline deadline, const OnResult& on_result, const IsBlocked& is_blocked) {
    PipelineOutcome outcome;
    const auto finish = [&](PipelineStatus status) {
        outcome.status = status;
        return std::move(outcome);
    };
    // Expect one step per message and one for the Sync. With more, the connection counts as broken.
    for (std::size_t step = 0; step <= steps_ + 1;) {
        if (!synced_ && step == steps_) return finish(PipelineStatus::complete);
        if (!await_result(deadline, is_blocked)) return finish(PipelineStatus::timed_out);
        PgResult response(PQgetResult(connection_));
        if (!response) { // the end of one message's results
            if (PQstatus(connection_) == CONNECTION_BAD) break;
            ++step;
            continue;
        }
        switch (PQresultStatus(response.get())) {
        case PGRES_COMMAND_OK:
        case PGRES_TUPLES_OK:
        case PGRES_EMPTY_QUERY: on_result(step, std::move(response)); continue;
        case PGRES_PIPELINE_ABORTED: outcome.skipped = true; continue;
        case PGRES_PIPELINE_SYNC: return finish(PipelineStatus::complete);
        default: break;
        }
        const bool ended = ends_session(*response);
        // Keep the first error: the server's explains more than libpq's "closed the connection
        // unexpectedly" that follows it.
        if (!outcome.failure) {
            outcome.step = step;
            outcome.failure = std::move(response);
        }
        if (ended) break;
    }
    return finish(PipelineStatus::broken);
}

} // namespace rowq::detail::db
