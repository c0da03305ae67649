#include "core/engine/consume/loops/inbox.hpp"

#include "core/engine/consume/loops/outlet.hpp"
#include "core/foundation/runtime/deadline.hpp"

#include <rowq/receiver.hpp>

#include <algorithm>
#include <tuple>
#include <utility>

namespace rowq::detail {

namespace consume {

// Keeps the outlet alive. `outlet` is null if the inbox is not open by the deadline.
class Inbox::Visit {
public:
    explicit Visit(Inbox& inbox, runtime::Deadline deadline = {}) : inbox_(inbox) {
        std::unique_lock lock(inbox.mutex_);
        deadline.wait(
            inbox.changed_, lock, [&] { return inbox.outlet_ != nullptr || inbox.closed_; });
        std::tie(outlet, was_closed) = std::pair(inbox.outlet_, inbox.closed_);
        ++inbox.visits_;
    }
    ~Visit() {
        const std::lock_guard lock(inbox_.mutex_);
        if (--inbox_.visits_ == 0 && inbox_.closed_) inbox_.changed_.notify_all();
    }
    Visit(const Visit&) = delete;
    Visit& operator=(const Visit&) = delete;

    Outlet* outlet;
    bool was_closed;

private:
    Inbox& inbox_;
};

void Inbox::open(Outlet& outlet) {
    const std::lock_guard suspending(suspend_mutex_);
    outlet.set_suspended(suspended_);
    const std::lock_guard lock(mutex_);
    outlet_ = &outlet;
    changed_.notify_all();
}

void Inbox::close() {
    std::unique_lock lock(mutex_);
    outlet_ = nullptr;
    closed_ = true;
    changed_.notify_all();
    changed_.wait(lock, [&] { return visits_ == 0; });
    readable.set();
}

void Inbox::receive(std::size_t max, std::chrono::milliseconds timeout) {
    process_.check("receiver");
    if (max == 0)
        throw Error(ErrorCode::invalid_config, "receive() needs a maximum of at least 1 job");
    // The bounds keep the deadline and the sum of all demands from overflowing.
    const auto deadline = runtime::Deadline::after(
        std::clamp<std::chrono::milliseconds>(timeout, {}, std::chrono::years(1)));
    if (const Visit visit(*this, deadline); visit.outlet != nullptr)
        visit.outlet->receive(std::min<std::size_t>(max, INT32_MAX), deadline);
}

void Inbox::suspend(bool suspended) {
    if (!process_.is_current()) return;
    const std::lock_guard suspending(suspend_mutex_);
    suspended_ = suspended;
    if (const Visit visit(*this); visit.outlet != nullptr) visit.outlet->set_suspended(suspended);
}

bool Inbox::closed() {
    if (!process_.is_current()) return true;
    const Visit visit(*this);
    return visit.outlet != nullptr ? visit.outlet->has_ended() : visit.was_closed;
}

} // namespace consume

ReceiverCore::ReceiverCore(Subscription subscribed)
    : subscription(subscribed), inbox_(std::make_shared<consume::Inbox>()) {
    Access::options(subscription).inbox = inbox_;
    subscription.workers(consume::Inbox::unknown_workers);
}

ReceiverCore::~ReceiverCore() { inbox_->suspend(true); }

void ReceiverCore::receive(std::size_t max, std::chrono::milliseconds timeout) {
    inbox_->receive(max, timeout);
}
void ReceiverCore::suspend(bool suspended) { inbox_->suspend(suspended); }
int ReceiverCore::descriptor() const noexcept { return inbox_->readable.descriptor(); }
bool ReceiverCore::closed() const { return inbox_->closed(); }

} // namespace rowq::detail
