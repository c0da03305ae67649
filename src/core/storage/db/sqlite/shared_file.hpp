// Process-wide shared state of an SQLite database file.
#pragma once

#include "core/storage/db/database.hpp"
#include "core/storage/db/ofd_file_locks.hpp"
#include "core/storage/db/sqlite/connection.hpp"
#include "core/storage/db/sqlite/url.hpp"
#include "core/storage/db/sqlite/writer.hpp"

#include <cstddef>
#include <memory>
#include <string>

namespace rowq::detail::db {

// Combines the settings from the connection URL with the timeouts in `options`.
[[nodiscard]] SqliteLimits sqlite_limits(const SqliteUrl& url, const Options& options);

// The writer and file locks that all users of a database file in this process share. Files are
// identified by device and inode, so the spelling of the path does not matter. In-memory databases
// are never shared.
//
// Inspect the file only with stat(), never with open() and close(): closing any descriptor of a
// file releases all of the process's POSIX locks on it, including SQLite's.
class SqliteFile {
public:
    // Opens the file, or returns the existing instance. Throws `connect`.
    [[nodiscard]] static std::shared_ptr<SqliteFile> open(
        const SqliteUrl& url, const Options& options);

    // Returns the instance for `path`, or null if this process does not have the file open. Throws
    // `connect` if the file is not open and has several hard links.
    [[nodiscard]] static std::shared_ptr<SqliteFile> find(const std::string& path);

    // The number of database files open in this process.
    [[nodiscard]] static std::size_t count();

    SqliteFile(std::unique_ptr<SqliteConnection> connection, std::string path);
    ~SqliteFile();
    SqliteFile(const SqliteFile&) = delete;
    SqliteFile& operator=(const SqliteFile&) = delete;

    // The absolute path with symbolic links resolved, after which SQLite names the write-ahead log.
    // Empty for an in-memory database.
    [[nodiscard]] const std::string& path() const noexcept { return path_; }
    [[nodiscard]] SqliteWriter& writer() noexcept { return writer_; }
    [[nodiscard]] OfdFileLocks& file_locks() noexcept { return locks_; }

private:
    const std::string path_;
    OfdFileLocks locks_;
    SqliteWriter writer_;
};

} // namespace rowq::detail::db
