// One push of jobs with unique keys.
#pragma once

#include "control/claim_guard.hpp"
#include "control/unique_keys.hpp"

#include <rowq/clock.hpp>
#include <rowq/unique.hpp>

#include <functional>
#include <memory>
#include <span>
#include <string>
#include <vector>

namespace rowq::detail {

// A key's row in rowq_unique_keys points to the key's jobs, and its lock serializes the pushes of
// that key until they commit. No push locks a running job or waits for a job's row.
//
// The application's transaction may have an old snapshot, and may itself hold the twin's claim. On a
// server, the state of committed jobs is therefore read through the broker's connections.
//
// The constructor's arguments must outlive the object. Not thread safe.
class UniquePush {
public:
    // Whose transaction the push runs in.
    enum class Owner : std::uint8_t {
        rowq,
        handler,
        session,          // the push begins and commits it on the application's connection
        open_transaction, // the application commits it at some later time
    };
    struct Request {
        const std::string& queue;
        std::span<const std::string> keys;
        OnConflict on_conflict;
        std::chrono::microseconds window;
        Owner owner;
    };
    // Inserts the jobs at these ascending indexes and returns their ids.
    using Insert = std::function<std::vector<Id>(db::Transaction&, std::span<const std::size_t>)>;

    // Throws `invalid_config` if the request is invalid or the table does not support it.
    static void check(const Table& table, db::Kind kind, const Request& request);
    // Throws `schema` without the control table, and `invalid_config` if the table reuses ids, or
    // its description contradicts its registration or omits a column that tells a job's state.
    [[nodiscard]] static std::shared_ptr<const control::UniqueKeys> open(
        db::Kind kind, const Table& table, const control::RunCalls& run);

    UniquePush(
        db::Database& database, const control::UniqueKeys& keys, const Clock& clock,
        const Request& request);

    // Does everything but commit, and returns one result per key. May be repeated after a rollback.
    [[nodiscard]] std::vector<PushResult> run(db::Transaction& transaction, const Insert& insert);

    // SQLite's file locks on the twins, which must be kept until the transaction ends. May be null.
    [[nodiscard]] std::shared_ptr<control::ClaimGuard> take_guard() { return std::move(guard_); }

private:
    // The work for one distinct key.
    struct Entry {
        std::size_t index = 0; // of the job that represents the key
        control::KeyState state = {};
        control::KeyRecord committed = {}; // the record without this transaction's changes
        PushResult result = {};
        bool is_twin_free = false; // the last twin waits, and no worker can claim it for now

        // The newest unfinished job with the key, or null.
        [[nodiscard]] const control::TwinRef* twin() const noexcept;
    };
    using Entries = std::vector<Entry*>;

    [[nodiscard]] std::vector<Entry> distinct_keys() const;
    [[nodiscard]] bool reads_through_broker() const noexcept;
    [[nodiscard]] static std::vector<control::KeyState*> states_of(const Entries& entries);
    void remove_duplicates(Entries& entries) const;
    void remove_committed_duplicates(Entries& entries) const;
    void lock_keys(const control::RunCalls& run, Entries& entries) const;
    void inspect_twins(const control::RunCalls& run, const Entries& entries) const;
    void lock_waiting_twins(db::Transaction& transaction, const Entries& entries);
    void keep_lockable(const control::RunCalls& run, Entries& entries) const;
    void keep_unclaimed(db::Transaction* transaction, Entries& entries);
    void write(db::Transaction& transaction, const Entries& entries, const Insert& insert) const;
    void record_job(
        Entry& entry, const control::Twin& inserted, std::vector<db::Call>& calls) const;

    db::Database& database_;
    const control::UniqueKeys& keys_;
    const Clock& clock_;
    const Request& request_;
    const Table& table_ = keys_.table().table;
    std::shared_ptr<control::ClaimGuard> guard_;
};

} // namespace rowq::detail
