// Smart pointers for libpq connections and results.
#pragma once

#include "core/foundation/base/unique_handle.hpp"

#include <libpq-fe.h>

namespace rowq::detail::db {

using PgHandle = UniqueHandle<PGconn, PQfinish>;
using PgResult = UniqueHandle<PGresult, PQclear>;

} // namespace rowq::detail::db
