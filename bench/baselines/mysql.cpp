// Baseline loops for MariaDB and MySQL, using libmariadb and multi-statement queries.
#include "baselines/baselines.hpp"
#include "baselines/helpers.hpp"
#include "support/mysql_database.hpp"

#include <fmt/format.h>

#include <chrono>
#include <memory>
#include <string>
#include <string_view>

namespace rowq::bench {

namespace {

using test::Rows;

std::string instant_in(std::chrono::seconds seconds) {
    return "'" + format_utc(std::chrono::system_clock::now() + seconds) + "'";
}

std::unique_ptr<test::Session> connect(const std::string& url) {
    auto session = test::connect_to_mysql(url);
    session->run("SET SESSION TRANSACTION ISOLATION LEVEL READ COMMITTED");
    return session;
}

// Builds a query that finds due jobs with a non-locking read, then locks the first free ones.
std::string select_due(std::string_view columns, std::string_view due, int limit) {
    return fmt::format(
        "SELECT {0} FROM (SELECT priority AS d1, retry_after AS d2, id AS d3 FROM jobs FORCE INDEX (jobs_claim) "
        "WHERE {1}) AS due STRAIGHT_JOIN jobs FORCE INDEX (PRIMARY) ON id = d3 WHERE {1} ORDER BY d1, d2, d3 "
        "LIMIT {2} FOR UPDATE SKIP LOCKED",
        columns, due, limit);
}

std::string due_now() { return "queue = 'q' AND retry_after <= " + instant_in({}); }

std::string list_of(const Rows& rows) {
    std::string list;
    for (const auto& row : rows) list += (list.empty() ? "" : ", ") + row.front();
    return list;
}

std::string advisory_claim() {
    const std::string due = due_now();
    return fmt::format(
        "START TRANSACTION; SELECT (SELECT i FROM (SELECT id AS i, CONCAT('accounts-', account) AS name "
        "FROM jobs FORCE INDEX (jobs_claim) WHERE IS_USED_LOCK(CONCAT('accounts-', account)) IS NULL AND {0} "
        "ORDER BY priority, retry_after, id LIMIT 8) AS due WHERE CASE WHEN GET_LOCK(name, 0) = 1 THEN "
        "COALESCE((SELECT 1 FROM jobs WHERE id = i AND {0} FOR UPDATE SKIP LOCKED), NOT RELEASE_LOCK(name)) END "
        "LIMIT 1) INTO @id; UPDATE jobs SET attempt = COALESCE(attempt, 1) + 1 WHERE id = @id; COMMIT; "
        "SELECT id, CONCAT('accounts-', account), attempt, headers, payload FROM jobs WHERE id = @id",
        due);
}

} // namespace

void mysql_row_lock(const std::string& url) {
    const auto session = connect(url);
    for (std::string ack;;) {
        const Rows claimed = session->rows(
            ack + "START TRANSACTION; " +
            select_due("id, COALESCE(attempt, 1), headers, payload", due_now(), 1));
        if (claimed.empty() || !handle_jobs()) return;
        ack = "DELETE FROM jobs WHERE id = " + claimed.front().front() + "; COMMIT; ";
    }
}

// Each claim takes two round trips: one finds and locks the rows, the other sets their leases.
void mysql_lease(const std::string& url) {
    const auto session = connect(url);
    for (;;) {
        const std::string due =
            due_now() + " AND (locked_until IS NULL OR locked_until <= " + instant_in({}) + ")";
        const std::string ids =
            list_of(session->rows("START TRANSACTION; " + select_due("id", due, lease_batch)));
        if (ids.empty()) return;
        const std::string token = instant_in(std::chrono::seconds(30));
        session->run(
            "UPDATE jobs SET locked_until = " + token +
            ", attempt = COALESCE(attempt, 1) + 1 WHERE id IN (" + ids +
            "); COMMIT; SELECT id, attempt, headers, payload FROM jobs WHERE id IN (" + ids + ")");
        if (!handle_jobs(lease_batch)) return;
        session->run("DELETE FROM jobs WHERE id IN (" + ids + ") AND locked_until = " + token);
    }
}

void mysql_advisory(const std::string& url) {
    const auto session = connect(url);
    for (;;) {
        const Rows claimed = session->rows(advisory_claim());
        if (claimed.empty()) { // other workers took all candidates, or no jobs are left
            if (session->number("SELECT EXISTS (SELECT 1 FROM jobs WHERE " + due_now() + ")") == 0)
                return;
            continue;
        }
        if (!handle_jobs()) return;
        session->run(
            "DELETE FROM jobs WHERE id = " + claimed.front().at(0) + "; DO RELEASE_LOCK('" +
            claimed.front().at(1) + "')");
    }
}

} // namespace rowq::bench
