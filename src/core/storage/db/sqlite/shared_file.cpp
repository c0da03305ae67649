#include "core/storage/db/sqlite/shared_file.hpp"

#include "core/storage/db/fork.hpp"
#include "core/storage/db/sqlite/error.hpp"

#include <sys/stat.h>

#include <map>
#include <mutex>
#include <optional>
#include <utility>

namespace rowq::detail::db {

namespace {

using Identity = std::pair<dev_t, ino_t>;

// The files open in this process. ~SqliteFile() removes its entry.
struct Registry {
    std::mutex mutex;
    std::map<Identity, std::weak_ptr<SqliteFile>> files;
};

Registry& registry() { return process_local<Registry>(); }

std::optional<struct stat> stat_file(const std::string& path) {
    struct stat status {};
    if (::stat(path.c_str(), &status) != 0) return std::nullopt;
    return status;
}

// Rejects a file with several hard links. SQLite names the write-ahead log after the path, so
// processes that use different links would have separate logs and corrupt the database.
void reject_hard_links(const std::string& path, const struct stat& status) {
    if (status.st_nlink > 1)
        throw cannot_open(
            path,
            "the file has more than one name (hard links), each of which would get a write-ahead "
            "log of its own; keep one name, or use a symbolic link");
}

} // namespace

SqliteLimits sqlite_limits(const SqliteUrl& url, const Options& options) {
    return {
        url.busy_timeout.value_or(options.statement_timeout), options.statement_timeout,
        url.foreign_keys};
}

std::shared_ptr<SqliteFile> SqliteFile::find(const std::string& path) {
    const std::optional<struct stat> status = stat_file(path);
    if (!status) return nullptr;
    {
        Registry& all = registry();
        const std::lock_guard lock(all.mutex);
        const auto place = all.files.find({status->st_dev, status->st_ino});
        if (place != all.files.end()) {
            if (std::shared_ptr<SqliteFile> existing = place->second.lock()) return existing;
        }
    }
    if (S_ISREG(status->st_mode)) reject_hard_links(path, *status);
    return nullptr;
}

std::shared_ptr<SqliteFile> SqliteFile::open(const SqliteUrl& url, const Options& options) {
    const SqliteLimits limits = sqlite_limits(url, options);
    const auto connect = [&] {
        return std::make_unique<SqliteConnection>(url, SqliteConnection::Use::writer, limits);
    };
    if (url.in_memory()) return std::make_shared<SqliteFile>(connect(), "");

    std::shared_ptr<SqliteFile> file = find(url.path);
    if (file == nullptr) {
        // Connect outside the registry lock, because this can wait for other processes. If another
        // thread registers the file first, use its instance and discard this one.
        std::unique_ptr<SqliteConnection> connection = connect();
        const std::string path = connection->handle().file();
        const std::optional<struct stat> status = stat_file(path);
        if (!status) throw cannot_open(path, "it was removed while it was being opened");
        auto created = std::make_shared<SqliteFile>(std::move(connection), path);
        Registry& all = registry();
        const std::lock_guard lock(all.mutex);
        std::weak_ptr<SqliteFile>& entry = all.files[{status->st_dev, status->st_ino}];
        file = entry.lock();
        if (file == nullptr) entry = file = created;
    }
    file->writer().require_synchronous(url.synchronous);
    return file;
}

std::size_t SqliteFile::count() {
    Registry& all = registry();
    const std::lock_guard lock(all.mutex);
    return all.files.size();
}

SqliteFile::SqliteFile(std::unique_ptr<SqliteConnection> connection, std::string path)
    : path_(std::move(path)), locks_(path_), writer_(std::move(connection), !path_.empty()) {}

// Unregisters the file before the members are destroyed. A concurrent open() finds an expired entry
// or none, and creates a new SqliteFile.
SqliteFile::~SqliteFile() {
    Registry& all = registry();
    const std::lock_guard lock(all.mutex);
    std::erase_if(all.files, [](const auto& entry) { return entry.second.expired(); });
}

} // namespace rowq::detail::db
