// A row in work whose hold lives in a session of the server: it follows the delivery, and its end is the row's.
#pragma once

#include "claim/claims.hpp"
#include "db/pool.hpp"

#include <functional>
#include <optional>
#include <utility>

namespace rowq::detail::claim {

// A connection whose end is heard of at once while a row is held in it. Watched on from one row to the next.
class WatchedSession {
public:
    WatchedSession() = default;
    WatchedSession(db::PooledConnection connection, DisconnectMonitor& monitor) noexcept;
    WatchedSession(WatchedSession&& other) noexcept;
    WatchedSession& operator=(WatchedSession&& other) noexcept;
    ~WatchedSession() { let_go(); }

    [[nodiscard]] db::Connection& operator*() const noexcept { return *connection_; }
    [[nodiscard]] db::Connection* operator->() const noexcept { return &*connection_; }
    [[nodiscard]] explicit operator bool() const noexcept { return bool(connection_); }

    void watch(std::function<void()> on_end);
    void rest() noexcept {
        if (watch_ != 0) monitor_->rest(watch_);
    }
    void discard() noexcept;

private:
    void let_go() noexcept;

    db::PooledConnection connection_;
    DisconnectMonitor* monitor_ = nullptr;
    DisconnectMonitor::Number watch_ = 0;
};

class HeldBySession : public Held {
public:
    HeldBySession(
        Content&& content, WatchedSession session, const std::function<void(const Id&)>& on_lost);
    ~HeldBySession() override;

    void open_transaction() override;
    void let_go() noexcept override;

    // The session, at rest: what happens to it from here on is the caller's to see. Throws lock_lost if it has ended already.
    [[nodiscard]] WatchedSession take(const Queue& queue);
    // The same for a settlement: with what the handler wrote if that is an ack, else without. Throws for an ack of what is not all there.
    [[nodiscard]] WatchedSession take(const Queue& queue, Outcome::Kind settlement);

    Value version; // of the row, where the row lock form needs it
    // Advisory form: the key's, and what its handler's transaction begins with.
    std::optional<Value> lock;
    db::Limits limits;

private:
    WatchedSession session_;
};

[[nodiscard]] Error lock_lost(const Queue& queue, const Id& id);

// Throws unless the settlement changed its row. A session that broke before anything could be committed has lost the lock.
void check_settled(
    const Queue& queue, db::Connection& session, const db::Ran& ran, Outcome::Kind kind,
    const Id& id);

// The ack of a row whose handler has written in the session's open transaction: commits both, or neither.
[[nodiscard]] db::Ran ack_with_writes(
    const Queue& queue, db::Connection& session, std::span<const db::Call> ack, const Id& id,
    db::LockWaitObserver* lock_wait);

// What is tried, as the verdict that an owner hears.
template <class Work>
std::exception_ptr failure_of(const Work& work) {
    try {
        work();
        return nullptr;
    } catch (...) {
        return std::current_exception();
    }
}

} // namespace rowq::detail::claim
