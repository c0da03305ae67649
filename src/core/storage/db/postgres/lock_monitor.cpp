// Queries the server for sessions that wait for a lock.
#include "core/storage/db/postgres/lock_monitor.hpp"

#include "core/foundation/base/never_destroyed.hpp"
#include "core/foundation/base/value_conversions.hpp"
#include "core/storage/db/postgres/connect.hpp"
#include "core/storage/db/postgres/connection.hpp"

#include <algorithm>
#include <array>
#include <utility>

namespace rowq::detail::db {

bool PgLockMonitor::waits_for_lock(int backend_pid) {
    const std::lock_guard lock(mutex_);
    if (std::chrono::steady_clock::now() >= valid_until_) {
        try {
            refresh();
        } catch (const Error&) {
            waiting_.clear();
        }
        valid_until_ = std::chrono::steady_clock::now() +
                       std::min(std::chrono::milliseconds(500), shared_.statement_timeout / 4);
    }
    if (behind_proxy_) return !waiting_.empty();
    return std::ranges::find(waiting_, backend_pid) != waiting_.end();
}

void PgLockMonitor::refresh() {
    static const auto& query = never_destroyed<Query>(
        "SELECT pid, pg_backend_pid() FROM pg_locks JOIN pg_stat_activity USING (pid) "
        "WHERE NOT granted AND datname = current_database() AND usename = session_user");
    const auto timeout = std::min(std::chrono::milliseconds(5'000), shared_.statement_timeout);
    auto handle = connect_postgres(shared_, timeout);
    const std::int64_t handshake_pid = PQbackendPID(handle.get());
    PostgresConnection connection(std::move(handle), shared_);
    const auto results =
        connection.run(std::array{Call{&query, {}}}, {.limits = {.response = timeout}});
    const auto& found = results.front();
    waiting_.clear();
    for (std::size_t row = 0; row < found.rows(); ++row) {
        waiting_.push_back(as_integer(found.at(row, 0)).value_or(0));
        behind_proxy_ = as_integer(found.at(row, 1)) != handshake_pid;
    }
}

} // namespace rowq::detail::db
