// Pushes jobs for several queues in a transaction of a database client that rowq does not know.
#include "support/example_db.hpp"

#include <rowq/rowq.hpp>
#include <rowq/session.hpp>
#include <rowq/standard_table.hpp>

#include <sqlite3.h>

// Handles only text and integers, which is enough for these jobs.
class Client final : public rowq::ClientSession {
public:
    explicit Client(sqlite3* db) : db_(db) {}

    Result execute(const std::string& sql, std::span<const rowq::Value> parameters) override {
        sqlite3_stmt* statement = nullptr;
        if (sqlite3_prepare_v2(db_, sql.c_str(), -1, &statement, nullptr) != SQLITE_OK) fail();
        for (int i = 0; const auto& value : parameters) {
            if (const auto* text = std::get_if<std::string>(&value))
                sqlite3_bind_text(statement, ++i, text->c_str(), -1, nullptr);
            else
                sqlite3_bind_int64(statement, ++i, std::get<std::int64_t>(value));
        }
        Result rows;
        while (sqlite3_step(statement) == SQLITE_ROW) {
            auto& row = rows.emplace_back();
            for (int i = 0; i < sqlite3_column_count(statement); ++i) {
                if (sqlite3_column_type(statement, i) == SQLITE_TEXT)
                    row.emplace_back(std::string(
                        reinterpret_cast<const char*>(sqlite3_column_text(statement, i))));
                else
                    row.emplace_back(std::int64_t{sqlite3_column_int64(statement, i)});
            }
        }
        if (sqlite3_finalize(statement) != SQLITE_OK) fail();
        return rows;
    }
    [[nodiscard]] rowq::Placeholders placeholders() const noexcept override {
        return rowq::Placeholders::question_mark;
    }

private:
    [[noreturn]] void fail() const { throw std::runtime_error(sqlite3_errmsg(db_)); }

    sqlite3* db_;
};

int main() {
    using namespace std::chrono_literals;
    rowq::Broker broker{support::url};
    const auto jobs = rowq::create_standard_table(broker);
    rowq::Publisher<std::string> mail{broker, jobs, "mail"};

    sqlite3* db = nullptr;
    sqlite3_open("example.db", &db);
    sqlite3_busy_timeout(db, 10'000);
    Client client{db};
    client.execute("BEGIN IMMEDIATE", {});
    const std::vector<rowq::NewJob<std::string>> batch{
        {"welcome"}, {"tips", {.delay = 24h}}, {"ada", {.queue = "index"}}};
    mail.push_many(client, batch);
    mail.push(client, "digest", {.unique_key = "digest-ada"});
    client.execute("COMMIT", {});
    sqlite3_close(db);
    support::expect(support::sql("SELECT count(*) FROM rowq_jobs") == "4", "all jobs committed");
}
