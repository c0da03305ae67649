// Keeps a handler's MySQL session state away from rowq's statements and from the next job.
#pragma once

#include "db/query.hpp"

#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace rowq::detail::db {

class MysqlConnection;

// Session state is not transactional here, and resetting it takes several round trips. So plain
// queries and DML leave the session clean unless the server reports a change, for example by a
// stored function. Any other statement, an error or use of the native handle makes it dirty.
// The connection must have a timeout set during all calls that are not noexcept.
class MysqlSessionState {
public:
    explicit MysqlSessionState(MysqlConnection& connection) noexcept : connection_(connection) {}

    // Whether the session may differ from its baseline.
    [[nodiscard]] bool active() const noexcept { return job_.dirty || job_.unreported; }
    [[nodiscard]] bool transaction_ended() const noexcept { return job_.ended; }

    [[nodiscard]] Result run_user(const Call& call);
    void expose_native();
    // Prepares the session for rowq's own `calls`, which may be followed by a commit.
    void suspend(std::span<const Call> calls, bool commits);
    // Call directly after a full rollback, or one to the savepoint before the handler's work.
    void rolled_back() noexcept;
    // Also releases named locks, so the connection must no longer hold a job.
    void reset();

private:
    using Snapshot = std::vector<std::string>; // a statement that restores each setting

    struct JobState {
        bool dirty = false;
        bool unreported = false; // MySQL reports changes only in a response without rows
        bool native = false;
        bool marked = false; // a savepoint identifies the transaction
        bool ended = false;
        bool dropped_table = false;
        std::optional<Snapshot> suspended; // the handler's settings while rowq's are in effect
    };

    Result command(std::string_view text);
    [[nodiscard]] Snapshot snapshot();
    void resume();
    void restore_baseline(const Snapshot& current);
    void mark_transaction();
    void note_report() noexcept;
    [[nodiscard]] bool is_dirty();
    void drop_shadowing_tables(std::string_view statement);

    MysqlConnection& connection_;
    Snapshot baseline_; // empty until the first handler uses the connection
    JobState job_;
};

} // namespace rowq::detail::db
