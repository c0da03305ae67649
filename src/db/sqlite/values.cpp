// Binds SQLite parameters and reads result columns.
#include "db/sqlite/values.hpp"

#include "base/value_conversions.hpp"

#include <rowq/error.hpp>

#include <sqlite3.h>

#include <cmath>
#include <cstddef>
#include <cstdint>
#include <new>
#include <string>
#include <type_traits>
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
    return std::visit(
        [&](const auto& content) {
            using Content = std::decay_t<decltype(content)>;
            if constexpr (std::is_same_v<Content, Null>) {
                return sqlite3_bind_null(prepared, index);
            } else if constexpr (std::is_same_v<Content, bool>) {
                return sqlite3_bind_int(prepared, index, content ? 1 : 0);
            } else if constexpr (std::is_same_v<Content, std::int64_t>) {
                return sqlite3_bind_int64(prepared, index, content);
            } else if constexpr (std::is_same_v<Content, double>) {
                if (std::isnan(content))
                    throw Error(
                        ErrorCode::database, "SQLite has no NaN and would store NULL for it");
                return sqlite3_bind_double(prepared, index, content);
            } else if constexpr (std::is_same_v<Content, std::string>) {
                return sqlite3_bind_text64(
                    prepared, index, content.data(), content.size(), SQLITE_STATIC, SQLITE_UTF8);
            } else if constexpr (std::is_same_v<Content, Bytes>) {
                // An empty vector's data() may be null, which SQLite would bind as NULL.
                if (content.empty()) return sqlite3_bind_zeroblob(prepared, index, 0);
                return sqlite3_bind_blob64(
                    prepared, index, content.data(), content.size(), SQLITE_STATIC);
            } else {
                const auto text = timestamp_text(content);
                return sqlite3_bind_text64(
                    prepared, index, text.data(), text.size(), SQLITE_TRANSIENT, SQLITE_UTF8);
            }
        },
        value);
}

} // namespace rowq::detail::db
