// Baseline loops for PostgreSQL, using libpq pipelines of prepared statements with binary
// parameters and results. LIMIT values are literals: with a parameter, the server replans every
// claim, which takes longer than executing it.
#include "baselines/baselines.hpp"

#include <endian.h>
#include <libpq-fe.h>

#include <array>
#include <chrono>
#include <cstdint>
#include <cstring>
#include <initializer_list>
#include <memory>
#include <stdexcept>

namespace rowq::bench {

namespace {

constexpr std::int64_t lease = 30'000'000;

// Returns the time in PostgreSQL's binary format: microseconds since 2000-01-01.
std::int64_t now() {
    using namespace std::chrono;
    constexpr sys_days origin = 2000y / January / 1;
    return duration_cast<microseconds>(system_clock::now() - origin).count();
}

// Appends an integer in network byte order.
template <typename Number>
void append(std::string& bytes, Number number) {
    for (int shift = 8 * (sizeof number - 1); shift >= 0; shift -= 8)
        bytes.push_back(static_cast<char>(number >> shift));
}

struct Parameter {
    Parameter(std::int64_t number) : binary(1) { append(bytes, number); }
    Parameter(const char* text) : bytes(text) {}
    Parameter(std::string array) : bytes(std::move(array)), binary(1) {}

    std::string bytes;
    int binary = 0;
};

class Result {
public:
    explicit Result(PGresult* result) : result_(result, PQclear) {}

    [[nodiscard]] int rows() const { return PQntuples(result_.get()); }
    [[nodiscard]] std::int64_t number(int row, int column) const {
        std::uint64_t value = 0;
        std::memcpy(&value, PQgetvalue(result_.get(), row, column), sizeof value);
        return static_cast<std::int64_t>(be64toh(value));
    }
    [[nodiscard]] bool null(int row, int column) const {
        return PQgetisnull(result_.get(), row, column) != 0;
    }

private:
    std::unique_ptr<PGresult, decltype(&PQclear)> result_;
};

class Session {
public:
    explicit Session(const std::string& url) : connection_(PQconnectdb(url.c_str()), PQfinish) {
        // Use rowq's session settings so that the server chooses the same plans.
        const Result set(PQexec(
            connection_.get(),
            "SET enable_seqscan = off; SET enable_sort = off; SET jit = off; SET timezone = 'UTC'"));
        check(PQstatus(connection_.get()) == CONNECTION_OK);
        check(PQenterPipelineMode(connection_.get()));
        prepare("begin", "BEGIN");
        prepare("commit", "COMMIT");
    }

    void prepare(const char* name, const std::string& statement) {
        check(PQsendPrepare(connection_.get(), name, statement.c_str(), 0, nullptr));
        round_trip();
    }

    void send(const char* name, std::initializer_list<Parameter> parameters = {}) {
        std::array<const char*, 8> values{};
        std::array<int, 8> lengths{};
        std::array<int, 8> binary{};
        std::size_t count = 0;
        for (const Parameter& each : parameters) {
            values[count] = each.bytes.c_str();
            lengths[count] = static_cast<int>(each.bytes.size());
            binary[count++] = each.binary;
        }
        check(PQsendQueryPrepared(
            connection_.get(), name, static_cast<int>(count), values.data(), lengths.data(),
            binary.data(), 1));
    }

    // Commits the statements sent since the last sync, unless an explicit transaction is open.
    void sync() {
        check(PQpipelineSync(connection_.get()));
        ++syncs_;
    }

    // Syncs, waits for all results, and returns the last statement's result.
    Result round_trip() {
        sync();
        Result last(nullptr);
        while (syncs_ > 0) {
            PGresult* result = PQgetResult(connection_.get());
            if (result == nullptr) continue; // marks the end of one statement's results
            const auto status = PQresultStatus(result);
            if (status == PGRES_PIPELINE_SYNC) {
                PQclear(result);
                --syncs_;
                continue;
            }
            last = Result(result);
            check(status == PGRES_TUPLES_OK || status == PGRES_COMMAND_OK);
        }
        return last;
    }

private:
    void check(int ok) {
        if (ok == 0) throw std::runtime_error(PQerrorMessage(connection_.get()));
    }

    std::unique_ptr<PGconn, decltype(&PQfinish)> connection_;
    int syncs_ = 0;
};

std::string lease_claim(int limit) {
    return "WITH due AS MATERIALIZED (SELECT id AS due_id FROM jobs WHERE queue = $1 AND retry_after <= $2 AND "
           "(locked_until IS NULL OR locked_until <= $3) ORDER BY priority, retry_after, id LIMIT " +
           std::to_string(limit) +
           " FOR UPDATE SKIP LOCKED), taken AS (UPDATE jobs SET locked_until = $4, attempt = CASE WHEN "
           "attempt + 0 >= 2147483647 THEN 2147483647 ELSE COALESCE(attempt, 1) + 1 END FROM due WHERE id = due_id "
           "RETURNING id AS c0, attempt - 1 AS c1, locked_until AS c2, headers AS c3, payload AS c4, priority AS o0, "
           "retry_after AS o1, id AS o2) SELECT c0, c1, c2, c3, c4 FROM taken ORDER BY o0, o1, o2";
}

Result claim_leases(Session& session) {
    const std::int64_t instant = now();
    session.send("claim", {"q", instant, instant, instant + lease});
    return session.round_trip();
}

constexpr std::int32_t bigint = 20; // type OIDs from pg_type
constexpr std::int32_t timestamptz = 1184;

// Encodes a result column of 8-byte values as a binary PostgreSQL array.
std::string array_of(const Result& result, int column, std::int32_t type) {
    std::string bytes;
    for (const std::int32_t each : {1, 0, type, result.rows(), 1}) append(bytes, each);
    for (int row = 0; row < result.rows(); ++row) {
        append(bytes, std::int32_t{8});
        append(bytes, result.number(row, column));
    }
    return bytes;
}

std::string advisory_claim(int candidates) {
    return "WITH due AS MATERIALIZED (SELECT id AS due_id, hashtextextended('accounts-' || "
           "COALESCE(CAST(account AS text), ''), 0) AS lock FROM jobs WHERE queue = $1 AND retry_after <= $2 "
           "ORDER BY priority, retry_after, id LIMIT " +
           std::to_string(candidates) +
           "), tried AS MATERIALIZED (SELECT due_id, lock FROM due WHERE "
           "CASE WHEN pg_try_advisory_lock(lock) THEN COALESCE((SELECT true FROM jobs WHERE id = due_id AND "
           "queue = $3 AND retry_after <= $4 AND hashtextextended('accounts-' || COALESCE(CAST(account AS text), "
           "''), 0) = lock FOR UPDATE SKIP LOCKED), NOT pg_advisory_unlock(lock)) END LIMIT 1), taken AS (UPDATE "
           "jobs SET attempt = CASE WHEN attempt + 0 >= 2147483647 THEN 2147483647 ELSE COALESCE(attempt, 1) + 1 "
           "END FROM tried WHERE id = due_id RETURNING id AS c0, attempt - 1 AS c1, headers AS c2, payload AS c3) "
           "SELECT lock, (SELECT count(*) FROM due), c0, c1, c2, c3 FROM (VALUES (1)) AS one LEFT JOIN tried ON "
           "true LEFT JOIN taken ON true";
}

} // namespace

void postgres_row_lock(const std::string& url) {
    Session session(url);
    session.prepare(
        "claim",
        "SELECT id, COALESCE(attempt, 1), headers, payload FROM jobs WHERE queue = $1 AND retry_after <= $2 "
        "ORDER BY priority, retry_after, id LIMIT 1 FOR UPDATE SKIP LOCKED");
    session.prepare("ack", "DELETE FROM jobs WHERE id = $1");
    for (;;) {
        session.send("begin");
        session.send("claim", {"q", now()});
        const Result claimed = session.round_trip();
        if (claimed.rows() == 0 || !handle_jobs()) return;
        session.send("ack", {claimed.number(0, 0)});
        session.send("commit");
    }
}

void postgres_advisory(const std::string& url) {
    Session session(url);
    session.prepare("claim", advisory_claim(16));
    session.prepare("wide claim", advisory_claim(128));
    session.prepare("ack", "DELETE FROM jobs WHERE id = $1");
    session.prepare("unlock", "SELECT pg_advisory_unlock($1)");
    for (const char* claim = "claim";;) {
        const std::int64_t instant = now();
        session.send(claim, {"q", instant, "q", instant});
        const Result claimed = session.round_trip();
        if (claimed.null(0, 0)) { // no candidate could be locked
            if (claimed.number(0, 1) == 0) return;
            claim = "wide claim";
            continue;
        }
        claim = "claim";
        if (!handle_jobs()) return;
        session.send("ack", {claimed.number(0, 2)});
        session.sync();
        session.send("unlock", {claimed.number(0, 0)});
        session.round_trip();
    }
}

void postgres_lease(const std::string& url) {
    Session session(url);
    session.prepare("claim", lease_claim(lease_batch));
    session.prepare(
        "ack",
        "DELETE FROM jobs USING unnest(CAST($1 AS bigint[]), CAST($2 AS timestamptz[])) AS asked(asked_id, token) "
        "WHERE id = asked_id AND locked_until = token RETURNING asked_id, token");
    for (;;) {
        const Result claimed = claim_leases(session);
        if (claimed.rows() == 0 || !handle_jobs(claimed.rows())) return;
        session.send("ack", {array_of(claimed, 0, bigint), array_of(claimed, 2, timestamptz)});
        session.round_trip();
    }
}

} // namespace rowq::bench
