#include "core/storage/db/sqlite/checkpoints.hpp"

#include <string_view>

namespace rowq::detail::db {

// Two older series have got the fix too.
bool LockedCheckpoints::are_needed() noexcept {
    const int version = sqlite3_libversion_number();
    const auto is_in_series_from = [&](int fixed) {
        return version / 1'000 == fixed / 1'000 && version >= fixed;
    };
    return version < 3'051'003 && !is_in_series_from(3'044'006) && !is_in_series_from(3'050'007);
}

LockedCheckpoints::LockedCheckpoints(sqlite3* db, int pages) noexcept : db_(db), pages_(pages) {
    attach();
}

LockedCheckpoints::~LockedCheckpoints() { sqlite3_wal_hook(db_, nullptr, nullptr); }

bool LockedCheckpoints::attach() noexcept {
    const auto after_commit = [](void* context, sqlite3*, const char* schema, int pages) {
        auto& self = *static_cast<LockedCheckpoints*>(context);
        if (self.pages_ > 0 && pages >= self.pages_) self.checkpoint(schema);
        return SQLITE_OK;
    };
    return sqlite3_wal_hook(db_, after_commit, this) != this;
}

// Waits for nothing, because the next commit tries again. An on-connect hook may have attached further
// databases, whose files each need a connection of their own.
void LockedCheckpoints::checkpoint(const char* schema) noexcept {
    decltype(lock_holder_) of_attached;
    auto& holder = std::string_view(schema) == "main" ? lock_holder_ : of_attached;
    if (!holder) {
        sqlite3* opened = nullptr;
        const int code = sqlite3_open_v2(
            sqlite3_db_filename(db_, schema), &opened, SQLITE_OPEN_READWRITE | SQLITE_OPEN_NOMUTEX,
            nullptr);
        holder.reset(opened);
        if (code != SQLITE_OK) return holder.reset();
    }
    const auto runs = [&](const char* statement) {
        return sqlite3_exec(holder.get(), statement, nullptr, nullptr, nullptr) == SQLITE_OK;
    };
    if (!runs("BEGIN IMMEDIATE")) return;
    sqlite3_wal_checkpoint_v2(db_, schema, SQLITE_CHECKPOINT_PASSIVE, nullptr, nullptr);
    if (!runs("ROLLBACK")) holder.reset(); // closing also releases the lock
}

} // namespace rowq::detail::db
