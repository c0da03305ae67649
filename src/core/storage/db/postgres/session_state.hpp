// Keeps a handler's PostgreSQL session state away from rowq's statements and from the next job.
#pragma once

#include "core/storage/db/connect_hooks.hpp"
#include "core/storage/db/connection.hpp"

#include <cstdint>
#include <span>
#include <string>
#include <vector>

namespace rowq::detail::db {

class PostgresConnection;

// Other statements, such as SAVEPOINT, LOCK or ANALYZE, behave differently outside a transaction block.
[[nodiscard]] bool only_reads_or_writes_rows(const Call& call);

// Switches between a handler's session settings and rowq's, usually without an extra round trip.
// PostgreSQL reports few changes, so any handler statement is assumed to make some. The session is
// reset before COMMIT, which is atomic with the ack and works behind a pooler.
class PgSessionState {
public:
    explicit PgSessionState(PostgresConnection& connection) noexcept;

    // Runs the on-connect hook. Its effects become part of rowq's settings.
    void set_up(const OnConnect& hook);

    // Whether a handler has used the current transaction.
    [[nodiscard]] bool active() const noexcept { return mode_ != Mode::clean; }
    [[nodiscard]] bool transaction_ended() const noexcept { return ended_; }
    // Whether the handler may have deallocated rowq's prepared statements.
    [[nodiscard]] bool distrusts_prepared() const noexcept { return native_ || changed_prepared_; }

    [[nodiscard]] Result run_user(std::span<const Call> calls);
    void expose_native();
    // Runs rowq's statements, under rowq's settings, in a transaction that a handler has used.
    [[nodiscard]] Results run_internal(std::span<const Call> calls, Frame frame);

    void note_command_tag(const char* tag) { last_tag_ = tag; }
    void rolled_back_to_savepoint() noexcept { mode_ = Mode::clean; }
    void rolled_back();
    void release();

private:
    enum class Mode : std::uint8_t { clean, user, suspended };

    void read_baseline();
    [[nodiscard]] Value read_marker();
    [[nodiscard]] bool is_other_transaction(const Value& marker) const;
    void run_script(const std::string& statements);
    void repeat_setup() noexcept;
    [[nodiscard]] Results run_after(Call first, std::span<const Call> calls, const Frame& frame);
    [[nodiscard]] Results suspend_and_run(std::span<const Call> calls, const Frame& frame);
    void add_reset(std::vector<Call>& calls);

    PostgresConnection& connection_;
    SessionSetup setup_;
    Query suspend_;            // returns the handler's settings and applies rowq's
    Query restore_;            // applies rowq's settings after RESET ALL
    std::vector<Value> saved_; // the handler's settings while rowq's are in effect
    Value synchronous_commit_;
    Value start_; // behind a transaction pooler: when the handler's transaction began
    std::string last_tag_;
    Mode mode_ = Mode::clean;
    bool ended_ = false;
    bool was_reset_ = false;
    bool native_ = false;
    bool changed_prepared_ = false;
};

} // namespace rowq::detail::db
