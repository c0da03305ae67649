// Baseline loops for SQLite, using its C API.
#include "baselines/baselines.hpp"
#include "baselines/helpers.hpp"

#include <sqlite3.h>

#include <chrono>
#include <cstdint>
#include <memory>
#include <stdexcept>
#include <vector>

namespace rowq::bench {

namespace {

struct Close {
    void operator()(sqlite3* connection) const { sqlite3_close(connection); }
    void operator()(sqlite3_stmt* statement) const { sqlite3_finalize(statement); }
};

class Statement {
public:
    Statement(sqlite3* connection, const char* text) : connection_(connection) {
        sqlite3_stmt* made = nullptr;
        const int status = sqlite3_prepare_v2(connection, text, -1, &made, nullptr);
        statement_.reset(made);
        if (status != SQLITE_OK) fail();
    }

    Statement& bind(int index, std::int64_t value) {
        sqlite3_bind_int64(statement_.get(), index, value);
        return *this;
    }
    // `value` is not copied and must stay alive until the statement has finished.
    Statement& bind(int index, const std::string& value) {
        sqlite3_bind_text(
            statement_.get(), index, value.data(), static_cast<int>(value.size()), SQLITE_STATIC);
        return *this;
    }

    // Advances to the next row. After the last row, resets the statement and returns false.
    bool step() {
        const int status = sqlite3_step(statement_.get());
        if (status == SQLITE_ROW) return true;
        if (sqlite3_reset(statement_.get()) != SQLITE_OK) fail();
        return false;
    }
    [[nodiscard]] std::int64_t number(int column) {
        return sqlite3_column_int64(statement_.get(), column);
    }

private:
    [[noreturn]] void fail() { throw std::runtime_error(sqlite3_errmsg(connection_)); }

    sqlite3* connection_;
    std::unique_ptr<sqlite3_stmt, Close> statement_;
};

} // namespace

void sqlite_batches(const std::string& url, int batch_size) {
    sqlite3* opened = nullptr;
    const int status = sqlite3_open(url.substr(url.find(':') + 1).c_str(), &opened);
    const std::unique_ptr<sqlite3, Close> connection(opened);
    if (status != SQLITE_OK) throw std::runtime_error("cannot open " + url);

    Statement begin(opened, "BEGIN IMMEDIATE");
    Statement commit(opened, "COMMIT");
    Statement due(
        opened,
        "SELECT id, attempt, headers, payload FROM jobs WHERE queue = ?1 AND retry_after <= ?2 AND "
        "(locked_until IS NULL OR locked_until <= ?3) ORDER BY priority, retry_after, id LIMIT ?4");
    Statement take(
        opened,
        "UPDATE jobs SET locked_until = ?1, attempt = CASE WHEN attempt + 0 >= 2147483647 THEN 2147483647 "
        "ELSE COALESCE(attempt, 1) + 1 END WHERE id = ?2");
    Statement ack(opened, "DELETE FROM jobs WHERE id = ?1 AND locked_until = ?2");

    const std::string queue = "q";
    std::vector<std::int64_t> ids;
    std::string token;
    do {
        begin.step();
        for (const auto id : ids) ack.bind(1, id).bind(2, token).step();
        ids.clear();
        const auto instant = std::chrono::system_clock::now();
        const std::string now = format_utc(instant);
        token = format_utc(instant + std::chrono::seconds(30));
        due.bind(1, queue).bind(2, now).bind(3, now).bind(4, batch_size);
        while (due.step()) ids.push_back(due.number(0));
        for (const auto id : ids) take.bind(1, token).bind(2, id).step();
        commit.step();
    } while (!ids.empty() && handle_jobs(std::ssize(ids)));
}

} // namespace rowq::bench
