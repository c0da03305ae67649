#include "features/limits/holder_locks.hpp"

#include "core/foundation/base/value_conversions.hpp"
#include "core/foundation/platform/socket_options.hpp"

#include <utility>

namespace rowq::detail::limits {

using namespace std::chrono_literals;

bool HolderLocks::acquire(LimitLedger& ledger) {
    const std::lock_guard lock(mutex_);
    if (holders_.contains(ledger.holder())) return true;
    if (ledger.database().timeline().now() < next_attempt_) return false;
    if (try_lock(ledger)) return true;
    if (session_ && !session_->usable()) holders_.clear();
    if (holders_.empty()) session_.reset();
    next_attempt_ = ledger.database().timeline().now() + 5s;
    return false;
}

bool HolderLocks::is_held(LimitLedger& ledger) {
    const std::lock_guard lock(mutex_);
    if (!holders_.contains(ledger.holder())) return false;
    if (!session_ || session_is_intact(ledger)) return true;
    holders_.clear();
    session_.reset();
    return false;
}

// The server's lock lasts as long as the session. That does no harm, because no slot refers to it.
void HolderLocks::release(const LimitLedger& ledger) noexcept {
    const std::lock_guard lock(mutex_);
    holders_.erase(ledger.holder());
    if (holders_.empty()) session_.reset();
}

bool HolderLocks::try_lock(LimitLedger& ledger) try {
    auto& database = ledger.database();
    if (auto* files = database.file_locks()) {
        auto file = files->try_lock(static_cast<std::uint64_t>(ledger.holder()));
        return file && holders_.emplace(ledger.holder(), std::move(*file)).second;
    }
    const auto server = database.server();
    if (server.shares_sessions) return false;
    if (!session_) {
        session_ = database.connect_unpooled();
        next_check_ = ledger.database().timeline().now() + 1s;
    }
    const auto call = db::make_call(ledger.statements().lock_holder, {ledger.holder()});
    const auto results = session_->run({&call, 1}, {.limits = ledger.timeouts()});
    return as_bool(results.front().at(0, 0)) == true &&
           holders_.try_emplace(ledger.holder()).second;
} catch (const Error&) {
    return false; // the claim reports an outage
}

// After a failover, the session may live on while the pool uses another server. So a lock is checked
// through the pool, as other processes do. The session's own statement keeps it from timing out.
bool HolderLocks::session_is_intact(LimitLedger& ledger) try {
    if (platform::has_peer_closed(session_->socket())) return false;
    const Time now = ledger.database().timeline().now();
    if (now < next_check_) return true;
    next_check_ = now + 1s;
    if (!ledger.without_lock({ledger.holder()}).empty()) return false;
    const db::Call call{&ledger.statements().keep_alive, {}};
    session_->run({&call, 1}, {.limits = ledger.timeouts()});
    return true;
} catch (const Error&) {
    return session_->usable();
}

} // namespace rowq::detail::limits
