#include "admin/init.hpp"

#include "admin/stats_and_list.hpp"

#include <rowq/error.hpp>

#include <array>
#include <thread>

namespace rowq::detail::admin {

// Concurrent attempts to create a table can collide in the server's catalog. The loser retries and
// finds that the table exists.
void init(db::Database& database, const sql::InitOptions& options) {
    using namespace std::chrono_literals;
    const auto& dialect = sql::dialect_for(database.kind());
    const Table table(sql::init_description(options));
    for (int attempt = 1;; ++attempt) {
        try {
            const auto statements = dialect.init_ddl(
                sql::with_existing_columns(options, read_columns(database, table)));
            for (const auto& statement : statements) {
                const db::Query query(statement);
                static_cast<void>(database.write(std::array{db::Call{&query, {}}}));
            }
            return;
        } catch (const Error& error) {
            const bool collided = error.cause() == ErrorCause::duplicate || error.retryable();
            if (!collided || attempt == 20) throw error.at(options.table, "");
        }
        std::this_thread::sleep_for(20ms);
    }
}

} // namespace rowq::detail::admin
