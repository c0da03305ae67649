// Keeps a handler's MySQL session state away from rowq's statements and from the next job.
#pragma once

#include "core/storage/db/query.hpp"

#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace rowq::detail::db {

class MysqlConnection;

// Tracks whether a handler has changed the session, because a rollback does not undo that and a
// reset takes several round trips. Queries and DML count as changes only if the server reports one.
// Any other statement, an error or use of the native handle always counts. The connection must have
// a timeout set during all calls that are not noexcept.
class MysqlSessionState {
public:
    explicit MysqlSessionState(MysqlConnection& connection) noexcept : connection_(connection) {}

    // Whether a handler may have changed the session's state, such as its settings.
    [[nodiscard]] bool active() const noexcept { return job_.dirty || job_.unreported; }
    [[nodiscard]] bool transaction_ended() const noexcept { return job_.ended; }

    [[nodiscard]] Result run_user(const Call& call);
    void expose_native();
    // Prepares the session for rowq's own `calls`, which may be followed by a commit.
    void suspend(std::span<const Call> calls, bool commits);
    // Call directly after a full rollback, or one to the savepoint before the handler's work.
    void rolled_back() noexcept;
    // Discards the handler's session state. This releases named locks, so no job may be claimed.
    // Returns false if there was none, so that the session is unchanged.
    [[nodiscard]] bool reset();

private:
    using Snapshot = std::vector<std::string>; // a statement that restores each setting

    struct DeliveryPhase {
        bool dirty = false;
        bool unreported = false; // MySQL reports changes only in a response without rows
        bool native = false;
        bool marked = false; // mark_transaction() has set its savepoint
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
    Snapshot baseline_; // rowq's own settings; read when a handler first uses the connection
    DeliveryPhase job_;
};

} // namespace rowq::detail::db
