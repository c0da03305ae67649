// Performs one pipelined round trip to a PostgreSQL server, with a deadline.
#pragma once

#include "core/storage/db/deadline.hpp"
#include "core/storage/db/postgres/handle.hpp"
#include "core/storage/db/postgres/parameters.hpp"

#include <rowq/error.hpp>

#include <functional>

namespace rowq::detail::db {

enum class PipelineStatus {
    complete,  // the server has answered everything
    timed_out, // the deadline passed first
    broken,    // the session ended
};

struct PipelineOutcome {
    PipelineStatus status = PipelineStatus::broken;
    // Whether the server skipped a message because an earlier one had failed.
    bool skipped = false;
    std::size_t step = 0; // index of the message that failed
    PgResult failure;     // the first error, or null

    // The SQLSTATE and message of `failure`.
    [[nodiscard]] Error::Details details() const;
    // Whether it is certain that the server has not run that step.
    [[nodiscard]] bool has_stopped_before(std::size_t later_step) const;
};

// Takes ownership of each successful result as it arrives, so that results do not accumulate. An
// exception propagates and leaves results unread; the connection must then not be used again.
using OnResult = std::function<void(std::size_t step, PgResult response)>;

// A statement as the server described it.
struct PgStatement {
    std::string name = {}; // empty for an unnamed statement, which the server does not keep
    std::vector<Oid> parameters = {};
    bool reads_binary = false;
};
[[nodiscard]] std::vector<Oid> parameter_types(const PGresult& description);

// Sends messages on a non-blocking connection in pipeline mode, and reads their results. Messages
// are numbered from 0 ("steps"). Once one cannot be sent, the later ones are dropped.
class PgPipeline {
public:
    explicit PgPipeline(PGconn* connection) noexcept : connection_(connection) {}

    void prepare(const std::string& name, const std::string& sql);
    void describe(const std::string& name);
    void execute_prepared(const PgStatement& statement, const PgParameterArrays& values);
    void execute(
        const char* sql, const PgStatement& statement = {}, const PgParameterArrays& values = {});
    bool sync(); // returns false if the Sync could not be sent

    [[nodiscard]] std::size_t steps() const noexcept { return steps_; }
    [[nodiscard]] bool send_failed() const noexcept { return send_failed_; }

    // Reads the result of each message, and of the Sync if there was one. `is_blocked`, if set, is
    // called periodically while nothing arrives. Returning true restarts the timeout.
    using IsBlocked = std::function<bool()>;
    [[nodiscard]] PipelineOutcome receive(
        Deadline deadline, const OnResult& on_result, const IsBlocked& is_blocked = {});

private:
    void send(auto libpq_function, auto... arguments);
    [[nodiscard]] bool await_result(Deadline& deadline, const IsBlocked& is_blocked);
    [[nodiscard]] short wait(short events, Deadline& deadline, const IsBlocked& is_blocked) const;

    PGconn* connection_;
    std::size_t steps_ = 0;
    bool send_failed_ = false;
    bool synced_ = false;
    bool flushed_ = false;
};

} // namespace rowq::detail::db
