// Runs rowq's statements on the application's PGconn. Each execute() takes one round trip, and a
// second for a statement that the broker has not seen yet.
#include "core/storage/db/deadline.hpp"
#include "core/storage/db/drivers.hpp"
#include "core/storage/db/postgres/error.hpp"
#include "core/storage/db/postgres/pipeline.hpp"
#include "core/storage/db/postgres/result_decoding.hpp"

#include <rowq/error.hpp>

#include <fmt/format.h>

#include <array>
#include <exception>
#include <string>
#include <utility>
#include <vector>

namespace rowq::detail::db {

namespace {

// These must match rowq's own connections: they affect column defaults, triggers and text decoding.
constexpr std::array<std::pair<const char*, std::string_view>, 3> needed_settings{
    {{"TimeZone", "UTC"}, {"DateStyle", "ISO"}, {"client_encoding", "UTF8"}}};

// Keeps the connection in non-blocking pipeline mode for the lifetime of the object.
class ScopedPipelineMode {
public:
    explicit ScopedPipelineMode(PGconn* connection)
        : connection_(connection), was_nonblocking_(PQisnonblocking(connection)) {
        PQsetnonblocking(connection_, 1);
        PQenterPipelineMode(connection_);
    }
    ~ScopedPipelineMode() {
        PQexitPipelineMode(connection_);
        PQsetnonblocking(connection_, was_nonblocking_);
    }
    ScopedPipelineMode(const ScopedPipelineMode&) = delete;
    ScopedPipelineMode& operator=(const ScopedPipelineMode&) = delete;

private:
    PGconn* connection_;
    int was_nonblocking_;
};

// Sends a Sync and reads all results. `commits` means that the last statement is a COMMIT.
void round_trip(PgPipeline& pipeline, bool commits, const OnResult& on_result) {
    pipeline.sync();
    std::exception_ptr unreadable; // rethrown after all results have been read
    const auto read = [&](std::size_t step, PgResult response) {
        try {
            if (!unreadable) on_result(step, std::move(response));
        } catch (...) {
            unreadable = std::current_exception();
        }
    };
    const auto outcome = pipeline.receive({std::chrono::steady_clock::now() + max_timeout}, read);
    if (outcome.status != PipelineStatus::complete || pipeline.send_failed()) {
        auto details = outcome.details();
        details.outcome_unknown = commits && !outcome.has_stopped_before(pipeline.steps() - 1);
        throw user_connection_lost(std::move(details));
    }
    if (outcome.failure) throw statement_error(*outcome.failure);
    if (unreadable) std::rethrow_exception(unreadable);
}

class PostgresUserSession final : public UserSession {
public:
    PostgresUserSession(PGconn* connection, PostgresParameterTypes& types) noexcept
        : connection_(connection), types_(types) {}

    [[nodiscard]] bool in_transaction() const noexcept override {
        return PQtransactionStatus(connection_) != PQTRANS_IDLE;
    }

private:
    Results execute(
        std::string_view before, std::span<const Call> calls, std::string_view after) override;
    void command(std::string_view text) override;
    [[nodiscard]] bool is_atomic(std::span<const Call>) const override { return false; }
    void set_up(PgPipeline& pipeline);

    PGconn* connection_;
    PostgresParameterTypes& types_;
    std::vector<std::string>
        restore_settings_; // statements that restore the application's settings
};

// Applies needed_settings with SET LOCAL, and records how to restore the previous values.
void PostgresUserSession::set_up(PgPipeline& pipeline) {
    for (const auto& [name, needed] : needed_settings) {
        const char* const now = PQparameterStatus(connection_, name);
        if (now == nullptr) continue;
        const std::string_view value(now); // DateStyle is reported as "ISO, MDY"
        if (value.substr(0, value.find(',')) == needed) continue;
        pipeline.execute(fmt::format("SET LOCAL {} = '{}'", name, needed).c_str());
        std::string quoted;
        for (const char* c = now; *c != '\0'; ++c) quoted.append(*c == '\'' ? 2 : 1, *c);
        restore_settings_.push_back(fmt::format("SET LOCAL {} = '{}'", name, quoted));
    }
}

Results PostgresUserSession::execute(
    std::string_view before, std::span<const Call> calls, std::string_view after) try {
    const ScopedPipelineMode mode(connection_);
    PgPipeline pipeline(connection_);
    if (!before.empty()) {
        pipeline.execute(std::string(before).c_str());
        set_up(pipeline);
    }
    const auto prepare = [&](const Query& query) { pipeline.prepare("", query.text()); };
    std::map<const Query*, PgStatement> statements;
    std::map<std::size_t, const Query*> described; // by the step of the description
    for (const Call& call : calls) {
        const auto [entry, is_new] = statements.try_emplace(call.query);
        if (!is_new) continue;
        const std::lock_guard lock(types_.mutex);
        if (const auto known = types_.by_statement.find(call.query->text());
            known != types_.by_statement.end()) {
            entry->second.parameters = known->second;
            continue;
        }
        prepare(*call.query);
        described[pipeline.steps()] = call.query;
        pipeline.describe("");
    }
    const auto flush = [&] {
        round_trip(pipeline, false, [&](std::size_t step, const PgResult& response) {
            if (!described.contains(step)) return;
            const std::lock_guard lock(types_.mutex);
            types_.by_statement[described[step]->text()] = statements[described[step]].parameters =
                parameter_types(*response);
        });
        pipeline = PgPipeline(connection_);
    };
    if (!described.empty()) flush();

    // Encode all parameters first, so that an invalid one cannot leave the inserts half sent.
    PgParameters parameters;
    try {
        for (const Call& call : calls)
            parameters.add(call.parameters, statements[call.query].parameters);
    } catch (const Error&) {
        if (pipeline.steps() > 0) flush();
        throw;
    }
    Results results;
    std::vector<std::size_t> steps; // the position of each call in the pipeline
    for (std::size_t i = 0, sent = 0; i < calls.size(); ++i) {
        if (i == 0 || calls[i].query != calls[i - 1].query) prepare(*calls[i].query);
        results.push_back({});
        steps.push_back(pipeline.steps());
        pipeline.execute_prepared(statements[calls[i].query], parameters.from(sent));
        sent += calls[i].parameters.size();
    }
    if (!after.empty()) {
        for (const auto& text : std::exchange(restore_settings_, {}))
            pipeline.execute(text.c_str());
        pipeline.execute(std::string(after).c_str());
    }
    std::size_t next = 0;
    round_trip(pipeline, after == "COMMIT", [&](std::size_t step, const PgResult& response) {
        if (next < steps.size() && step == steps[next])
            read_result(response.get(), results[next++]);
    });
    return results;
} catch (const Error&) {
    const std::lock_guard lock(types_.mutex);
    types_.by_statement.clear(); // a column's type may have changed
    throw;
}

void PostgresUserSession::command(std::string_view text) {
    restore_settings_.clear(); // the rollback restores the settings too
    const PgResult response(PQexec(connection_, std::string(text).c_str()));
    if (!response || PQresultStatus(response.get()) != PGRES_COMMAND_OK)
        throw Error(ErrorCode::database, "rollback failed on the supplied connection");
}

} // namespace

std::unique_ptr<UserSession> wrap_postgres_connection(void* handle, PostgresParameterTypes& types) {
    auto* const connection = static_cast<PGconn*>(handle);
    if (PQstatus(connection) != CONNECTION_OK) reject_user_connection("it is not connected");
    if (PQpipelineStatus(connection) != PQ_PIPELINE_OFF)
        reject_user_connection("it is in pipeline mode; call PQexitPipelineMode() first");
    switch (PQtransactionStatus(connection)) {
    case PQTRANS_IDLE:
    case PQTRANS_INTRANS: break;
    case PQTRANS_INERROR: reject_user_connection("its transaction is aborted; roll it back first");
    default: reject_user_connection("it has unread results; read them first");
    }
    return std::make_unique<PostgresUserSession>(connection, types);
}

} // namespace rowq::detail::db
