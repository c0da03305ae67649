#include "core/storage/db/sqlite/error.hpp"

#include "core/storage/db/sqlite/lock_holder.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <sqlite3.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>
#include <system_error>

namespace rowq::detail::db {

namespace {

// No code maps to ErrorCause::conflict, because SQLite serializes writers.
ErrorCause cause_of(int code, std::string_view message) {
    // SQLite has one code for all invalid statements. It never translates its messages.
    if (code == SQLITE_ERROR && message.starts_with("duplicate column"))
        return ErrorCause::duplicate;
    switch (code) {
    case SQLITE_CONSTRAINT_PRIMARYKEY:
    case SQLITE_CONSTRAINT_ROWID:
    case SQLITE_CONSTRAINT_UNIQUE: return ErrorCause::duplicate;
    case SQLITE_CONSTRAINT_NOTNULL: return ErrorCause::missing_value;
    default: break;
    }
    switch (code & 0xff) {
    case SQLITE_AUTH:
    case SQLITE_PERM:
    case SQLITE_READONLY: return ErrorCause::permission_denied;
    case SQLITE_INTERRUPT: return ErrorCause::timeout;
    default: return is_sqlite_busy(code) ? ErrorCause::lock_not_available : ErrorCause::other;
    }
}

Error::Details details_of(sqlite3* db, int code) {
    const char* const message = db != nullptr ? sqlite3_errmsg(db) : sqlite3_errstr(code);
    return {
        .sqlstate = std::to_string(code),
        .server_text = message,
        .retryable = is_sqlite_busy(code) || (code & 0xff) == SQLITE_FULL, // space may be freed
        .cause = cause_of(code, message)};
}

std::string lock_timeout_text(std::string_view display_name, std::chrono::milliseconds waited) {
    const std::string holder = sqlite_lock_holder(std::string(display_name));
    return fmt::format(
        "{} stayed locked for {} ms by {}", display_name, waited.count(),
        holder.empty() ? "an open transaction or statement in this or another process" : holder);
}

std::string text_of(int code, std::string_view display_name, std::chrono::milliseconds waited) {
    if (is_sqlite_busy(code)) return lock_timeout_text(display_name, waited);
    switch (code & 0xff) {
    case SQLITE_FULL: return fmt::format("disk full: {} cannot grow", display_name);
    case SQLITE_AUTH: return "statement not authorized (handlers cannot BEGIN, COMMIT or ROLLBACK)";
    case SQLITE_READONLY: return fmt::format("{} cannot be written", display_name);
    case SQLITE_IOERR: return fmt::format("reading or writing {} failed", display_name);
    case SQLITE_CANTOPEN:
        return fmt::format("{} or one of its auxiliary files cannot be opened", display_name);
    case SQLITE_CORRUPT: return fmt::format("{} is damaged", display_name);
    case SQLITE_NOTADB: return fmt::format("{} is not an SQLite database", display_name);
    case SQLITE_NOMEM: return fmt::format("SQLite ran out of memory on {}", display_name);
    case SQLITE_INTERRUPT:
        if (waited.count() == 0) return "the statement was interrupted"; // rowq set no timeout
        return fmt::format(
            "a statement on {} ran longer than {} ms and was stopped", display_name,
            waited.count());
    default: return fmt::format("a statement failed on {}", display_name);
    }
}

// Inspects the file system to explain why a path could not be opened. Empty if no cause is found.
std::string path_problem(const std::string& path, int system_error, ErrorCause& cause) {
    struct stat status {};
    if (::stat(path.c_str(), &status) == 0) {
        if (S_ISDIR(status.st_mode)) return "it is a folder, not a file";
        if (!S_ISREG(status.st_mode)) return "it is not a regular file";
    } else if (errno == ENOENT || errno == ENOTDIR) {
        const std::string folder = std::filesystem::path(path).parent_path().string();
        if (::stat(folder.c_str(), &status) != 0)
            return fmt::format("the folder {} does not exist", folder);
        if (!S_ISDIR(status.st_mode)) return fmt::format("{} is not a folder", folder);
        if (system_error == 0 || system_error == ENOENT) cause = ErrorCause::file_not_found;
        // After failing to create a file, SQLite retries without creating it, so its errno would
        // hide a permission problem behind ENOENT.
        if (::faccessat(AT_FDCWD, folder.c_str(), W_OK | X_OK, AT_EACCESS) != 0)
            return fmt::format(
                "there is no such file, and none can be created in {}: {}", folder,
                std::generic_category().message(errno));
        if (system_error == 0 || system_error == ENOENT) return "there is no such file";
    } else {
        system_error = errno;
    }
    return system_error == 0 ? "" : std::generic_category().message(system_error);
}

} // namespace

// SQLITE_PROTOCOL is a lost race for the write-ahead log's locks.
bool is_sqlite_busy(int code) noexcept {
    const int primary = code & 0xff;
    return primary == SQLITE_BUSY || primary == SQLITE_LOCKED || primary == SQLITE_PROTOCOL;
}

Error sqlite_error(
    sqlite3* db, int code, std::string_view display_name, std::chrono::milliseconds waited) {
    return {ErrorCode::database, text_of(code, display_name, waited), details_of(db, code)};
}

Error sqlite_prepare_error(
    sqlite3* db, int code, std::string_view display_name, std::chrono::milliseconds waited) {
    if ((code & 0xff) != SQLITE_ERROR) return sqlite_error(db, code, display_name, waited);
    return {
        ErrorCode::schema, fmt::format("cannot prepare a statement on {}", display_name),
        details_of(db, code)};
}

Error sqlite_open_error(
    sqlite3* db, int code, const std::string& path, std::chrono::milliseconds waited) {
    Error::Details details = details_of(db, code);
    std::string why;
    switch (code & 0xff) {
    case SQLITE_CANTOPEN:
    case SQLITE_READONLY:
    case SQLITE_PERM:
    case SQLITE_IOERR:
        why = path_problem(path, db != nullptr ? sqlite3_system_errno(db) : 0, details.cause);
        break;
    case SQLITE_NOTADB: why = "it is not an SQLite database"; break;
    default: why = text_of(code, path, waited); break;
    }
    if (why.empty()) why = "its write-ahead log cannot be set up";
    return cannot_open(path, why, std::move(details));
}

Error cannot_open(std::string_view path, std::string_view why, Error::Details details) {
    return {
        ErrorCode::connect, fmt::format("{} cannot be opened: {}", path, why), std::move(details)};
}

} // namespace rowq::detail::db
