// Claims that are tied to a database session. The job keeps its connection until it is settled, and
// loses its claim if the connection closes.
#pragma once

#include "core/engine/claim/claims.hpp"
#include "core/storage/db/pool.hpp"

#include <functional>
#include <optional>
#include <utility>

namespace rowq::detail::claim {

// A pooled connection that is monitored for disconnects while it holds a claim. It stays registered
// with the monitor from one job to the next if a settlement and a claim share a round trip.
class WatchedSession {
public:
    WatchedSession() = default;
    WatchedSession(db::PooledConnection connection, DisconnectMonitor& monitor) noexcept;
    WatchedSession(WatchedSession&& other) noexcept;
    WatchedSession& operator=(WatchedSession&& other) noexcept;
    ~WatchedSession() { unwatch(); }

    [[nodiscard]] db::Connection& operator*() const noexcept { return *connection_; }
    [[nodiscard]] db::Connection* operator->() const noexcept { return &*connection_; }
    [[nodiscard]] explicit operator bool() const noexcept { return bool(connection_); }

    void watch(std::function<void()> on_end);
    void pause_watch() noexcept {
        if (watch_ != 0) monitor_->pause(watch_);
    }
    // Asks the socket, because the monitor's thread may not have reported the disconnect yet.
    [[nodiscard]] bool has_hung_up() const noexcept {
        return watch_ != 0 && monitor_->has_hung_up(watch_);
    }
    void discard() noexcept;

private:
    void unwatch() noexcept;

    db::PooledConnection connection_;
    DisconnectMonitor* monitor_ = nullptr;
    DisconnectMonitor::WatchId watch_ = 0;
};

class SessionClaim : public ClaimedJob {
public:
    SessionClaim(
        Content&& content, WatchedSession session, const std::function<void(const Id&)>& on_lost);
    ~SessionClaim() override;

    bool ended(Timestamp) override { return session_.has_hung_up(); }
    void open_transaction() override;
    void free_resources() noexcept override;

    // Runs a query on the claim's connection, before the job is shared. It takes one round trip, and
    // leaves no lock behind. Returns nothing if it fails; the claim may then be lost.
    [[nodiscard]] std::optional<db::Result> read(db::Call query);

    // Pauses monitoring and transfers the session to the caller, who must handle any later
    // disconnect. Throws `lock_lost` if the connection is already closed.
    [[nodiscard]] WatchedSession take_session(const Queue& queue);
    // Like take_session(queue), but prepares for a settlement: keeps the handler's writes for an
    // ack and rolls them back otherwise. Throws for an ack if some of the writes were lost.
    [[nodiscard]] WatchedSession take_session(const Queue& queue, Outcome::Type settlement);

    Value version; // the row version, if the row-lock strategy needs it
    // Advisory strategy only: the lock on the job's key, and the limits for the handler's
    // transaction.
    std::optional<Value> lock;
    db::RunOptions limits;

private:
    WatchedSession session_;
};

// Base class for strategies that must settle on the connection that holds the claim. They commit
// synchronously on the caller's thread.
class SessionClaims : public Claims {
public:
    explicit SessionClaims(const ClaimContext& context)
        : Claims(context), monitor_(context.monitor) {}

    void settle(FinishedJob finished) final { static_cast<void>(settled(std::move(finished))); }
    // Skips the claim if the settlement failed, because the subscription then backs off.
    std::optional<ClaimResult> settle_and_claim(
        FinishedJob finished, const ClaimRequest& request) override {
        return settled(std::move(finished)) ? std::optional(claim(request)) : std::nullopt;
    }

protected:
    [[nodiscard]] WatchedSession acquire(const std::stop_token& stop) {
        return {queue_.database.pool()->acquire_spare(acquire_mutex_, stop), monitor_};
    }

    DisconnectMonitor& monitor_;

private:
    [[nodiscard]] bool settled(FinishedJob finished);
    virtual void settle_now(FinishedJob& finished) = 0; // throws Error

    std::mutex acquire_mutex_; // serializes waiting for a pooled connection
};

[[nodiscard]] Error lock_lost(const Queue& queue, const Id& id);

// Throws unless the settlement changed its row or needed no statement. The code is `lock_lost` if
// the connection failed before anything could be committed.
void check_settled(
    const Queue& queue, db::Connection& session, const db::RunResult& ran, Outcome::Type kind,
    const Content& job);

// Settles a job in two round trips, and commits only if that changes its row. The handler's writes,
// if the session has any, and the effects commit with it or not at all. `frame` must not commit.
[[nodiscard]] db::RunResult commit_if_settled(
    const Queue& queue, db::Connection& session, std::span<const db::Call> settling,
    const Settlement& settlement, const Content& job, const db::Frame& frame);

// Runs `work` and returns its exception, or null on success, as SettlementListener::settled()
// expects.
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
