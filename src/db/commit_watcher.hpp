// Detects external commits on a database that has no notifications (SQLite).
#pragma once

namespace rowq::detail::db {

// Watches for commits by other processes and by connections of this process that the Database does
// not own. The base class never reports any, which suits an in-memory database.
// Not thread safe. Must be destroyed before its Database.
class CommitWatcher {
public:
    CommitWatcher() = default;
    virtual ~CommitWatcher() = default;
    CommitWatcher(const CommitWatcher&) = delete;
    CommitWatcher& operator=(const CommitWatcher&) = delete;

    // A file descriptor that becomes readable when poll() should be called, or -1 if there is none.
    [[nodiscard]] virtual int descriptor() const noexcept { return -1; }

    // Returns true if an external commit has become visible since the last call, or on the first.
    // May block briefly. Returns false if another writer keeps its transaction open; call again
    // later.
    [[nodiscard]] virtual bool poll() noexcept { return false; }
};

} // namespace rowq::detail::db
