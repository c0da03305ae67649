// Runs rowq's statements on the application's PGconn. Each execute() takes two round trips,
// regardless of the number of rows.
#include "db/postgres/user_session.hpp"

#include "db/deadline.hpp"
#include "db/postgres/error.hpp"
#include "db/postgres/pipeline.hpp"
#include "db/postgres/values.hpp"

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
constexpr std::array<std::pair<const char*, std::string_view>, 2> needed_settings{
    {{"TimeZone", "UTC"}, {"client_encoding", "UTF8"}}};

// Keeps the connection in non-blocking pipeline mode for the lifetime of the object.
class Pipeline {
public:
    explicit Pipeline(PGconn* connection)
        : connection_(connection), was_nonblocking_(PQisnonblocking(connection)) {
        PQsetnonblocking(connection_, 1);
        PQenterPipelineMode(connection_);
    }
    ~Pipeline() {
        PQexitPipelineMode(connection_);
        PQsetnonblocking(connection_, was_nonblocking_);
    }
    Pipeline(const Pipeline&) = delete;
    Pipeline& operator=(const Pipeline&) = delete;

    // Send errors are ignored here. They mean that the connection is lost, which receive() reports.
    void send(const std::string& text) {
        ++steps_;
        PQsendQueryParams(
            connection_, text.c_str(), 0, nullptr, nullptr, nullptr, nullptr, as_text);
    }
    void prepare(const std::string& text) {
        ++steps_;
        PQsendPrepare(connection_, "", text.c_str(), 0, nullptr);
    }
    void describe() {
        ++steps_;
        PQsendDescribePrepared(connection_, "");
    }
    void execute(int count, const PgLaidOut& parameters) {
        ++steps_;
        PQsendQueryPrepared(
            connection_, "", count, parameters.values, parameters.lengths, parameters.formats,
            as_text);
    }
    [[nodiscard]] std::size_t steps() const noexcept { return steps_; }

    // Sends a Sync and reads all results. `commits` means that the last statement is a COMMIT.
    void receive(const OnAnswer& on_answer, bool commits);

private:
    static constexpr int as_text = 0;

    PGconn* connection_;
    int was_nonblocking_;
    std::size_t steps_ = 0;
};

void Pipeline::receive(const OnAnswer& on_answer, bool commits) {
    PQpipelineSync(connection_);
    std::exception_ptr unreadable; // rethrown after all results have been read
    const auto read = [&](std::size_t step, PgAnswer answer) {
        try {
            if (!unreadable) on_answer(step, std::move(answer));
        } catch (...) {
            unreadable = std::current_exception();
        }
    };
    const Deadline never{std::chrono::steady_clock::now() + std::chrono::hours(24 * 365 * 100), -1};
    const auto collected =
        collect_answers(connection_, {std::exchange(steps_, 0), true}, never, read);
    if (collected.arrival != Arrival::complete) {
        Error::Details details;
        if (collected.failure) {
            details.server_text = server_text_of(*collected.failure);
            details.sqlstate = sqlstate_of(*collected.failure);
        }
        details.connection_lost = details.retryable = true;
        details.outcome_unknown = commits && details.sqlstate.empty();
        throw Error(ErrorCode::database, "the supplied connection was lost", std::move(details));
    }
    if (collected.failure) throw refused(*collected.failure);
    if (unreadable) std::rethrow_exception(unreadable);
}

class PostgresUserSession final : public UserSession {
public:
    PostgresUserSession(PGconn* connection, const PostgresDialect* dialect) noexcept
        : connection_(connection), dialect_(dialect) {}

    [[nodiscard]] bool in_transaction() const noexcept override {
        return PQtransactionStatus(connection_) != PQTRANS_IDLE;
    }

private:
    // A query and its parameter types. Consecutive calls of the same query share one entry.
    struct Described {
        const Query* query;
        std::string text; // after any rewriting by the dialect
        std::vector<Oid> parameters;
    };

    Results execute(
        std::string_view before, std::span<const Call> calls, std::string_view after) override;
    void command(std::string_view text) override;
    void set_up(Pipeline& pipeline);

    PGconn* connection_;
    const PostgresDialect* dialect_;
    std::vector<std::string> set_back_; // statements that restore the application's settings
};

// Applies needed_settings with SET LOCAL, and records how to restore the previous values.
void PostgresUserSession::set_up(Pipeline& pipeline) {
    for (const auto& [name, needed] : needed_settings) {
        const char* const now = PQparameterStatus(connection_, name);
        if (now == nullptr || now == needed) continue;
        pipeline.send(fmt::format("SET LOCAL {} = '{}'", name, needed));
        std::string quoted;
        for (const char* c = now; *c != '\0'; ++c) quoted.append(*c == '\'' ? 2 : 1, *c);
        set_back_.push_back(fmt::format("SET LOCAL {} = '{}'", name, quoted));
    }
}

Results PostgresUserSession::execute(
    std::string_view before, std::span<const Call> calls, std::string_view after) {
    Pipeline pipeline(connection_);
    if (!before.empty()) {
        pipeline.send(std::string(before));
        set_up(pipeline);
    }
    const std::size_t first = pipeline.steps();
    std::vector<Described> known;
    for (const Call& call : calls) {
        if (!known.empty() && known.back().query == call.query) continue;
        const auto& text = call.query->text();
        known.push_back({call.query, dialect_ != nullptr ? dialect_->statement(text) : text, {}});
        pipeline.prepare(known.back().text);
        pipeline.describe();
    }
    pipeline.receive(
        [&](std::size_t step, const PgAnswer& answer) {
            if (step < first || (step - first) % 2 == 0) return;
            auto& types = known[(step - first) / 2].parameters;
            for (int i = 0; i < PQnparams(answer.get()); ++i)
                types.push_back(PQparamtype(answer.get(), i));
        },
        false);

    // Encode all parameters first, so that an invalid one cannot leave the pipeline half sent.
    PgParameters parameters;
    auto query = known.begin();
    for (const Call& call : calls) {
        if (call.query != query->query) ++query;
        parameters.add(call.parameters, query->parameters);
    }

    Results results;
    std::vector<std::size_t> steps; // the position of each call in the pipeline
    query = known.begin();
    for (std::size_t i = 0, sent = 0; i < calls.size(); ++i) {
        if (i == 0 || calls[i].query != query->query) {
            if (i > 0) ++query;
            pipeline.prepare(query->text);
        }
        results.push_back({});
        steps.push_back(pipeline.steps());
        pipeline.execute(static_cast<int>(calls[i].parameters.size()), parameters.from(sent));
        sent += calls[i].parameters.size();
    }
    if (!after.empty()) {
        for (const auto& text : std::exchange(set_back_, {})) pipeline.send(text);
        pipeline.send(std::string(after));
    }
    std::size_t next = 0;
    pipeline.receive(
        [&](std::size_t step, const PgAnswer& answer) {
            if (next < steps.size() && step == steps[next])
                read_result(answer.get(), results[next++]);
        },
        after == "COMMIT");
    return results;
}

void PostgresUserSession::command(std::string_view text) {
    set_back_.clear(); // the rollback restores the settings too
    const PgAnswer answer(PQexec(connection_, std::string(text).c_str()));
    if (!answer || PQresultStatus(answer.get()) != PGRES_COMMAND_OK)
        throw Error(ErrorCode::database, "rollback failed on the supplied connection");
}

[[noreturn]] void refuse(std::string_view why) {
    throw Error(
        ErrorCode::invalid_config,
        fmt::format("cannot write through the supplied connection: {}", why));
}

} // namespace

std::unique_ptr<UserSession> borrow_postgres(PGconn* connection, const PostgresDialect* dialect) {
    if (PQstatus(connection) != CONNECTION_OK) refuse("it is not connected");
    if (PQpipelineStatus(connection) != PQ_PIPELINE_OFF) refuse("it is in pipeline mode");
    switch (PQtransactionStatus(connection)) {
    case PQTRANS_IDLE:
    case PQTRANS_INTRANS: break;
    case PQTRANS_INERROR: refuse("its transaction is aborted; roll it back first");
    default: refuse("it has unread results; read them first");
    }
    return std::make_unique<PostgresUserSession>(connection, dialect);
}

} // namespace rowq::detail::db
