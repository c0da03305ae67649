#include "admin/doctor/read_only_database.hpp"

#include <rowq/error.hpp>

namespace rowq::detail::admin {

namespace {

[[noreturn]] void refuse_write() {
    throw Error(ErrorCode::database, "internal error: a read-only check has tried to write");
}

} // namespace

db::Results ReadOnlyDatabase::read(std::span<const db::Call> calls, db::Limits limits) {
    limits.lock = lock_timeout;
    limits.response = response_timeout;
    return database_->read(calls, limits);
}

// Preparing takes table locks, and only a transaction can have a lock timeout. The pool rolls it back.
void ReadOnlyDatabase::prepare(std::span<const db::Query> queries) {
    db::Pool* const pool = database_->pool();
    if (pool == nullptr) return database_->prepare(queries);
    const auto connection = pool->acquire();
    connection->run({}, {.begin = true, .limits = {response_timeout, lock_timeout}});
    for (const auto& query : queries) connection->prepare(query);
}

db::Results ReadOnlyDatabase::transact(const Work&, db::Limits) { refuse_write(); }

std::unique_ptr<db::PooledTransaction> ReadOnlyDatabase::open_transaction(db::Limits) {
    refuse_write();
}

std::unique_ptr<db::UserSession> ReadOnlyDatabase::wrap_connection(void*) { refuse_write(); }

} // namespace rowq::detail::admin
