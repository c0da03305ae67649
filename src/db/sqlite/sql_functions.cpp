// Implements rowq_is_id(), needed because SQLite enforces neither column types nor text encoding.
#include "db/sqlite/sql_functions.hpp"

#include "base/value_conversions.hpp"

#include <sqlite3.h>

#include <string_view>

namespace rowq::detail::db {

namespace {

bool is_id(sqlite3_value* value) {
    const int type = sqlite3_value_type(value);
    if (type != SQLITE_TEXT) return type == SQLITE_INTEGER;
    const auto* text = reinterpret_cast<const char*>(sqlite3_value_text(value));
    if (text == nullptr) return false;
    return is_text_id(std::string_view(text, static_cast<std::size_t>(sqlite3_value_bytes(value))));
}

} // namespace

int add_sqlite_functions(sqlite3* db) noexcept {
    return sqlite3_create_function_v2(
        db, "rowq_is_id", 1, SQLITE_UTF8 | SQLITE_DETERMINISTIC, nullptr,
        [](sqlite3_context* context, int, sqlite3_value** values) {
            sqlite3_result_int(context, is_id(*values) ? 1 : 0);
        },
        nullptr, nullptr, nullptr);
}

} // namespace rowq::detail::db
