// The supported database systems.
#pragma once

#include <cstdint>
#include <string_view>

namespace rowq::detail::db {

enum class Kind : std::uint8_t { postgres, sqlite, mysql, mariadb };

// The name of the client library used for `kind`, as in NativeSession.
[[nodiscard]] constexpr std::string_view library_of(Kind kind) noexcept {
    switch (kind) {
    case Kind::postgres: return "libpq";
    case Kind::sqlite: return "sqlite3";
    case Kind::mysql:
    case Kind::mariadb: return "libmariadb";
    }
    return {};
}

} // namespace rowq::detail::db
