#include "db/sqlite/values.hpp"

#include "base/value_conversions.hpp"

#include <rowq/error.hpp>

#include <sqlite3.h>

#include <cmath>
#include <cstddef>
#include <cstdint>
#include <new>
#include <string>
#include <variant>

namespace rowq::detail::db {

Value read_value(sqlite3_stmt* statement, int column) {
    switch (sqlite3_column_type(statement, column)) {
    case SQLITE_INTEGER: return std::int64_t{sqlite3_column_int64(statement, column)};
    case SQLITE_FLOAT: return sqlite3_column_double(statement, column);
    case SQLITE_TEXT: {
        const auto* text = reinterpret_cast<const char*>(sqlite3_column_text(statement, column));
        if (text == nullptr) throw std::bad_alloc();
        return std::string(text, static_cast<std::size_t>(sqlite3_column_bytes(statement, column)));
    }
    case SQLITE_BLOB: {
        const auto* bytes = static_cast<const std::byte*>(sqlite3_column_blob(statement, column));
        const auto size = static_cast<std::size_t>(sqlite3_column_bytes(statement, column));
        return size == 0 ? Bytes{} : Bytes(bytes, bytes + size);
    }
    default: return Null{};
    }
}

int bind_value(sqlite3_stmt* prepared, int index, const Value& value) {
    if (const auto* number = std::get_if<std::int64_t>(&value))
        return sqlite3_bind_int64(prepared, index, *number);
    if (const auto* flag = std::get_if<bool>(&value))
        return sqlite3_bind_int(prepared, index, *flag ? 1 : 0);
    if (const auto* real = std::get_if<double>(&value)) {
        if (!std::isnan(*real)) return sqlite3_bind_double(prepared, index, *real);
        throw Error(ErrorCode::database, "a parameter is NaN, which SQLite cannot store");
    }
    if (const auto* bytes = std::get_if<Bytes>(&value)) {
        // An empty vector's data() may be null, which SQLite would bind as NULL.
        if (bytes->empty()) return sqlite3_bind_zeroblob(prepared, index, 0);
        return sqlite3_bind_blob64(prepared, index, bytes->data(), bytes->size(), SQLITE_STATIC);
    }
    const auto bind_text = [&](const auto& text, sqlite3_destructor_type lifetime) {
        return sqlite3_bind_text64(
            prepared, index, text.data(), text.size(), lifetime, SQLITE_UTF8);
    };
    if (const auto* text = std::get_if<std::string>(&value)) return bind_text(*text, SQLITE_STATIC);
    if (const auto* time = std::get_if<Timestamp>(&value))
        return bind_text(timestamp_text(*time), SQLITE_TRANSIENT);
    return sqlite3_bind_null(prepared, index);
}

} // namespace rowq::detail::db
