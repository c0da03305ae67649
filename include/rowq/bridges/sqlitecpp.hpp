// Publishing in a SQLiteCpp database's open transaction: `publisher.push(database, job)`.
#pragma once

#include <rowq/detail/session_of.hpp>

#include <SQLiteCpp/Database.h>

/// Lets Publisher::push() take an SQLite::Database.
template <>
struct rowq::detail::SessionOf<SQLite::Database> {
    [[nodiscard]] static NativeSession of(const SQLite::Database& database) noexcept {
        return {"sqlite3", database.getHandle()};
    }
};
