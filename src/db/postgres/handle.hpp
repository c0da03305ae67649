// Smart pointers for libpq connections and results.
#pragma once

#include <libpq-fe.h>

#include <memory>

namespace rowq::detail::db {

struct FinishConnection {
    void operator()(PGconn* connection) const noexcept { PQfinish(connection); }
};
using PgHandle = std::unique_ptr<PGconn, FinishConnection>;

struct ClearAnswer {
    void operator()(PGresult* answer) const noexcept { PQclear(answer); }
};
using PgAnswer = std::unique_ptr<PGresult, ClearAnswer>;

} // namespace rowq::detail::db
