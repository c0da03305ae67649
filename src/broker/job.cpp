// Jobs, which handlers see as deliveries.
#include "broker/job.hpp"

#include "broker/service.hpp"

#include <cstdio>
#include <cstdlib>
#include <exception>
#include <utility>

namespace rowq::detail::broker {

// A child forked by the handler would otherwise settle the parent's job and go on claiming.
CallsHandler::~CallsHandler() {
    of_this_thread = before_;
    if (process_.is_current()) return;
    std::fputs("rowq: a forked child returned from a handler; end it with _exit()\n", stderr);
    std::_Exit(EXIT_FAILURE);
}

Job::Job(Service& owner, std::unique_ptr<claim::Held> held)
    : DeliveryState(std::move(held->content)),
      service(owner.self()),
      table_(owner.setup().table.name()),
      held_(std::move(held)),
      signal_(held_->signal) {
    held_->content.id = content.id;
    held_->content.attempt = content.attempt;
    if (owner.setup().table.all_groups()) held_->content.group = content.group;
}

Job::~Job() {
    if (!process_.is_current()) db::leak_inherited(held_);
    if (!started) return;
    if (const auto alive = live_service()) alive->finished(*this);
}

std::shared_ptr<Service> Job::live_service() const noexcept {
    return process_.is_current() ? service.lock() : nullptr;
}

Error Job::closed() const {
    return Error(
               ErrorCode::closed,
               "the broker of this delivery is gone; it released the row, nothing was changed")
        .at(table_, group().empty() ? table_ : group(), id());
}

void Job::settled(const std::exception_ptr& refused) noexcept {
    if (transaction_ && !refused && outcome == ack()) transaction_->committed();
    if (const auto alive = live_service()) refusal_ = alive->settled(*this, refused);
    {
        const std::lock_guard lock(mutex_);
        settled_ = true;
        told_.notify_all();
    }
    const claim::CallbackScope callback;
    if (tell_) tell_(refusal_ ? &*refusal_ : nullptr);
}

void Job::wait_until(std::chrono::steady_clock::time_point deadline) const {
    std::unique_lock lock(mutex_);
    told_.wait_until(lock, deadline, [this] { return settled_; });
}

void Job::wait_until_settled() const {
    std::unique_lock lock(mutex_);
    told_.wait(lock, [this] { return settled_; });
    if (refusal_) throw Error(*refusal_);
}

std::unique_ptr<claim::Held> Job::take() {
    const std::lock_guard lock(mutex_);
    if (held_ && transaction_) transaction_->close();
    return std::move(held_);
}

bool Job::keeps_session() const {
    const std::lock_guard lock(mutex_);
    return transaction_ && transaction_->lent();
}

std::shared_ptr<TxState> Job::open_transaction() {
    const std::lock_guard lock(mutex_);
    if (!held_) throw closed();
    held_->open_transaction();
    return transaction_ = held_->transaction;
}

bool Job::ended(Timestamp now) {
    const std::lock_guard lock(mutex_);
    return held_ && held_->ended(now);
}

void Job::let_go() noexcept {
    const std::lock_guard lock(mutex_);
    if (held_) held_->let_go();
}

bool Job::drop_by_throw() noexcept {
    if (!called_here() || std::uncaught_exceptions() == 0) return false;
    dropped_by_throw_ = true;
    return true;
}

void Job::settle(Outcome wanted) {
    const auto alive = live_service();
    process_.check("delivery");
    if (!alive) throw closed();
    alive->settle(shared_from_this(), wanted);
    wait_until_settled();
}

void Job::settle_async(Outcome wanted, Verdict verdict) {
    const auto alive = live_service();
    try {
        process_.check("delivery");
        if (!alive) throw closed();
        tell_ = verdict;
        alive->settle(shared_from_this(), wanted, false);
    } catch (const Error& error) {
        if (verdict) verdict(&error);
    }
    forget_payload();
}

void Job::fail(const std::exception& error) {
    if (const auto alive = live_service()) alive->fail(shared_from_this(), error);
    forget_payload();
}

void Job::give_up() noexcept {
    const auto alive = live_service();
    if (alive && !drop_by_throw()) alive->give_up(*this);
}

void Job::forget_payload() noexcept {
    content.headers = std::string();
    content.payload = Null();
    content.row = std::vector<Value>();
}

DroppedDelivery::DroppedDelivery(const Job& job) : DeliveryState(Content{}), job_(job) {
    content.id = job.id();
    content.attempt = job.attempt();
    content.group = job.group();
    content.partition_key = job.partition_key();
}

std::stop_token DroppedDelivery::stop_token() const { return job_.stop_token(); }
bool DroppedDelivery::lost() const noexcept { return job_.lost(); }

} // namespace rowq::detail::broker
