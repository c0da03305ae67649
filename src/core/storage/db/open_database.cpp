// Selects the driver for a connection URL.
#include "core/storage/db/database.hpp"
#include "core/storage/db/drivers.hpp"
#include "core/storage/db/url.hpp"

#include <rowq/error.hpp>
#include <rowq/internal/text.hpp>

#include <dlfcn.h>
#include <fmt/format.h>

#include <cstdint>

namespace rowq::detail::db {

namespace {

[[noreturn]] [[maybe_unused]] void not_built(
    std::string_view database, std::string_view library, std::string_view package) {
    throw Error(
        ErrorCode::missing_driver,
        fmt::format(
            "this build of rowq has no driver for {}: install {} (Debian package {}) and build "
            "rowq again",
            database, library, package));
}

// On its first use, OpenSSL arranges to free its state in exit(). That would happen before a static
// Broker is destroyed, while the TLS connections of its drivers and relays are in use. This call has no
// effect if OpenSSL has been used already. rowq does not link OpenSSL itself; the client libraries may.
void keep_openssl_during_exit() noexcept {
    constexpr std::uint64_t no_atexit = 0x80000; // OPENSSL_INIT_NO_ATEXIT
    using Init = int (*)(std::uint64_t options, const void* settings);
    if (const auto init = reinterpret_cast<Init>(::dlsym(RTLD_DEFAULT, "OPENSSL_init_crypto")))
        init(no_atexit, nullptr);
}

} // namespace

static std::unique_ptr<Database> open_with_driver(std::string_view url, const Options& options) {
    keep_openssl_during_exit();
    if (on_one_line(std::string(url)) != url)
        throw Error(
            ErrorCode::connect,
            "the connection URL contains a control character, such as the carriage return of a "
            "file from Windows: remove it");
    if (options.hooks.password && scheme_of(url) == Scheme::sqlite)
        throw Error(
            ErrorCode::invalid_config,
            "SQLite has no passwords; remove the password callback or command for this database");
    switch (scheme_of(url)) {
    case Scheme::postgres:
#if ROWQ_WITH_POSTGRES
        return open_postgres(url, options);
#else
        not_built("PostgreSQL", "libpq", "libpq-dev");
#endif
    case Scheme::sqlite:
#if ROWQ_WITH_SQLITE
        return open_sqlite(url, options);
#else
        not_built("SQLite", "SQLite 3", "libsqlite3-dev");
#endif
    case Scheme::mysql:
#if ROWQ_WITH_MYSQL
        return open_mysql(url, options);
#else
        not_built("MySQL and MariaDB", "MariaDB Connector/C", "libmariadb-dev");
#endif
    case Scheme::other: break;
    }
    // The message omits the URL, because it may contain a password.
    throw Error(
        ErrorCode::connect,
        fmt::format(
            "{}; use postgresql://user@host/database, mysql://user@host/database or "
            "sqlite:file",
            url.empty() ? "the connection URL is empty"
                        : "unrecognized connection URL: " + unrecognized_part(url)));
}

std::unique_ptr<Database> open_database(std::string_view url, const Options& options) {
    auto database = open_with_driver(url, options);
    database->set_timeline(runtime::Timeline::of(url));
    return database;
}

} // namespace rowq::detail::db
