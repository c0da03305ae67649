// Detects external commits to an SQLite file with inotify.
#pragma once

#include "db/database.hpp"

#include <cstdint>
#include <string>

namespace rowq::detail::db {

// Watches the write-ahead log, which exists for as long as this process has the database open. An
// inotify event alone is not enough: it also fires for rowq's own writes, and it arrives before
// SQLite makes the commit visible in shared memory. poll() therefore takes the write lock, which
// waits for the other transaction to end, and reads the writer's `data_version`, which only other
// connections' commits change.
class SqliteCommitWatcher final : public CommitWatcher {
public:
    // `log` is the path of the write-ahead log. Throws `listen` if it cannot be watched, for
    // example because of an inotify limit.
    SqliteCommitWatcher(Database& database, const std::string& log);
    ~SqliteCommitWatcher() override;

    [[nodiscard]] int descriptor() const noexcept override { return notifications_; }
    [[nodiscard]] bool poll() noexcept override;

private:
    [[nodiscard]] bool written() const noexcept;

    Database& database_;
    int notifications_ = -1;
    bool maybe_changed_ = true; // the log may have changed since `data_version` was last read
    std::int64_t version_ = -1;
};

} // namespace rowq::detail::db
