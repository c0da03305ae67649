// rowq_is_id() is needed because SQLite enforces neither column types nor text encoding.
#include "db/sqlite/sql_functions.hpp"

#include "base/uuid.hpp"
#include "base/value_conversions.hpp"

#include <sqlite3.h>

#include <new>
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

void sql_is_id(sqlite3_context* context, int, sqlite3_value** values) {
    sqlite3_result_int(context, is_id(*values) ? 1 : 0);
}

std::string_view argument_bytes(sqlite3_value* value) {
    const auto* bytes = static_cast<const char*>(sqlite3_value_blob(value));
    if (bytes == nullptr) return {};
    return {bytes, static_cast<std::size_t>(sqlite3_value_bytes(value))};
}

void sql_uuid_text(sqlite3_context* context, int, sqlite3_value** values) try {
    const auto text = format_uuid(argument_bytes(*values));
    sqlite3_result_text64(context, text.data(), text.size(), SQLITE_TRANSIENT, SQLITE_UTF8);
} catch (const std::bad_alloc&) {
    sqlite3_result_error_nomem(context);
}

void sql_uuid_bytes(sqlite3_context* context, int, sqlite3_value** values) try {
    const auto* text = reinterpret_cast<const char*>(sqlite3_value_text(*values));
    if (text == nullptr) return;
    if (const auto bytes = parse_uuid(text))
        sqlite3_result_blob64(context, bytes->data(), bytes->size(), SQLITE_TRANSIENT);
} catch (const std::bad_alloc&) {
    sqlite3_result_error_nomem(context);
}

} // namespace

int add_sqlite_functions(sqlite3* db) noexcept {
    for (const auto& [name, function] :
         {std::pair{"rowq_is_id", &sql_is_id}, std::pair{"rowq_uuid_text", &sql_uuid_text},
          std::pair{"rowq_uuid_bytes", &sql_uuid_bytes}}) {
        const int code = sqlite3_create_function_v2(
            db, name, 1, SQLITE_UTF8 | SQLITE_DETERMINISTIC, nullptr, function, nullptr, nullptr,
            nullptr);
        if (code != SQLITE_OK) return code;
    }
    return SQLITE_OK;
}

} // namespace rowq::detail::db
