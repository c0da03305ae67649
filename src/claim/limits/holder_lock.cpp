#include "claim/limits/holder_lock.hpp"

#include "base/value_conversions.hpp"

#include <poll.h>

#include <utility>

namespace rowq::detail::claim {

namespace {

constexpr std::chrono::seconds holder_lock_retry_interval{5};
constexpr std::chrono::seconds holder_lock_check_interval{1};

} // namespace

bool HolderLock::acquire(Time now) {
    if (file_ || session_) return true;
    if (now < next_attempt_) return false;
    next_check_ = now + holder_lock_check_interval;
    if (try_lock()) return true;
    next_attempt_ = Time::clock::now() + holder_lock_retry_interval;
    return false;
}

bool HolderLock::try_lock() try {
    if (auto* files = database_.file_locks()) {
        file_ = files->try_lock(static_cast<std::uint64_t>(ledger_.holder()));
        return file_.has_value();
    }
    const auto server = database_.server();
    if (server.shares_sessions || !server.takes_named_locks) return false;
    auto session = database_.connect_unpooled();
    db::Call call{&ledger_.statements().lock_holder, {}};
    call.parameters.push_back(ledger_.holder());
    const auto results = session->run({&call, 1}, {.limits = ledger_.timeouts()});
    if (!as_bool(results.front().at(0, 0)).value_or(false)) return false;
    session_ = std::move(session);
    return true;
} catch (const Error&) {
    return false; // the claim reports an outage
}

bool HolderLock::was_lost(Time now) {
    if (!session_ || is_intact(now)) return false;
    release();
    return true;
}

// After a failover, the session may live on while the pool uses another server. So the lock is
// checked through the pool, as other processes do. The session's own statement keeps it from
// timing out.
bool HolderLock::is_intact(Time now) try {
    pollfd socket{session_->socket(), POLLRDHUP, 0};
    if (::poll(&socket, 1, 0) > 0) return false;
    if (now < next_check_) return true;
    next_check_ = now + holder_lock_check_interval;
    if (!ledger_.is_locked(ledger_.holder())) return false;
    const db::Call call{&ledger_.statements().keep_alive, {}};
    session_->run({&call, 1}, {.limits = ledger_.timeouts()});
    return true;
} catch (const Error&) {
    return session_->usable();
}

void HolderLock::release() noexcept {
    file_.reset();
    session_.reset();
}

} // namespace rowq::detail::claim
