// Before 3.51.3, SQLite can corrupt a database if one connection checkpoints while another restarts the
// write-ahead log, which any write may do. SQLite calls that the WAL-reset bug.
//
// On those versions, this class replaces the automatic checkpoints of a connection. It makes them at the same size
// of the log, but while a second connection holds the write lock. A FULL checkpoint would not do, because it goes
// on as a passive one if it cannot get that lock. The checkpoint of the last connection to close has no rival.
#pragma once

#include "core/foundation/base/unique_handle.hpp"

#include <sqlite3.h>

namespace rowq::detail::db {

// Not thread safe. Destroy it before its connection closes.
class LockedCheckpoints {
public:
    [[nodiscard]] static bool are_needed() noexcept;

    // `pages` is the connection's wal_autocheckpoint, of which 0 means never.
    LockedCheckpoints(sqlite3* db, int pages) noexcept;
    ~LockedCheckpoints();
    LockedCheckpoints(const LockedCheckpoints&) = delete;
    LockedCheckpoints& operator=(const LockedCheckpoints&) = delete;

    // Setting wal_autocheckpoint brings SQLite's own checkpoints back. This replaces them again, and returns
    // whether that was needed.
    bool attach() noexcept;
    void set_pages(int pages) noexcept { pages_ = pages; }

private:
    void checkpoint(const char* schema) noexcept;

    sqlite3* db_;
    int pages_;
    UniqueHandle<sqlite3, sqlite3_close_v2> lock_holder_; // opened for the first checkpoint
};

} // namespace rowq::detail::db
