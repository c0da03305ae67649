#include "storage/db/pool.hpp"

#include "storage/db/deadline.hpp"

#include <rowq/error.hpp>

#include <fmt/format.h>

#include <algorithm>
#include <condition_variable>
#include <utility>

namespace rowq::detail::db {

namespace {

// While the URL still leads to a read-only server, a connection is replaced at most this often.
constexpr std::chrono::milliseconds read_only_reconnect_interval{500};

Error closed_error() {
    return {ErrorCode::closed, "cannot get a connection: the broker or subscription is stopping"};
}

} // namespace

// A thread waiting for a slot (the right to use one connection). Lives on that thread's stack, and
// stays in waiters_ until it gets a slot or gives up.
struct Pool::Waiter {
    bool spare;
    std::condition_variable_any ready = {};
    bool served = false;
};

bool Pool::is_stale(const Connection& connection) const noexcept {
    return connection.opened_at_ <= last_read_only_.load() &&
           Time::clock::now() >= connection.keep_until_;
}

bool Pool::try_take_slot(bool spare) noexcept {
    if (taken_ >= size_ || (spare && spares_ + 1 >= size_)) return false;
    ++taken_;
    if (spare) ++spares_;
    return true;
}

// Hands free slots to waiters. Called whenever a slot becomes available, so no waiter that
// could be served stays in the list.
void Pool::serve_waiters() noexcept {
    waiters_.remove_if([this](Waiter* waiter) {
        waiter->served = try_take_slot(waiter->spare);
        if (waiter->served) waiter->ready.notify_one();
        return waiter->served;
    });
}

void Pool::take_slot(bool spare, const std::stop_token& stop, std::chrono::milliseconds limit) {
    const auto deadline = std::chrono::steady_clock::now() + std::min(limit, max_timeout);
    std::unique_lock lock(mutex_);
    if (closed_ || stop.stop_requested()) throw closed_error();
    if (try_take_slot(spare)) return;
    Waiter self{spare};
    waiters_.push_back(&self);
    self.ready.wait_until(lock, stop, deadline, [&] { return self.served || closed_; });
    if (self.served) return;
    std::erase(waiters_, &self);
    if (closed_ || stop.stop_requested()) throw closed_error();
    throw Error(
        ErrorCode::database,
        fmt::format(
            "no connection became available within {} ms: all {} pooled connections are in "
            "use or reserved; increase pool_size or shorten the handlers",
            acquire_timeout_.count(), size_),
        {.retryable = true});
}

std::unique_ptr<Connection> Pool::pop_idle() {
    std::vector<std::unique_ptr<Connection>> stale; // closed outside the lock
    const std::lock_guard lock(mutex_);
    if (last_read_only_.load() != Time::min()) {
        for (auto& candidate : idle_) {
            if (is_stale(*candidate)) stale.push_back(std::move(candidate));
        }
        lost_ += std::erase(idle_, nullptr);
    }
    if (idle_.empty()) return nullptr;
    auto connection = std::move(idle_.back());
    idle_.pop_back();
    return connection;
}

void Pool::report_move(std::size_t host) noexcept {
    report_read_only();
    const std::lock_guard lock(mutex_);
    recovery_.new_host = host;
}

Pool::Recovery Pool::take_recovery() {
    const std::lock_guard lock(mutex_);
    return std::exchange(recovery_, {});
}

void Pool::back_off(const Error& error) {
    const std::lock_guard lock(mutex_);
    last_error_ = error;
    const auto now = std::chrono::steady_clock::now();
    // Concurrent failures during one outage increase the backoff only once.
    if (failures_ > 0 && now < next_attempt_) return;
    if (failures_ == 0) failing_since_ = now;
    Backoff backoff = reconnect_;
    const int attempt = ++failures_;
    if (error.cause() == ErrorCause::read_only) {
        last_read_only_ = now;
        backoff.max = read_only_reconnect_interval;
        failures_ = std::min(failures_, 2); // a later outage starts with a short delay
    }
    next_attempt_ = now + backoff.delay(attempt, random_jitter());
}

std::unique_ptr<Connection> Pool::open_connection() {
    {
        const std::lock_guard lock(mutex_);
        if (failures_ > 0 && Time::clock::now() < next_attempt_) throw Error(*last_error_);
    }
    try {
        const auto now = Time::clock::now();
        const bool failing_over = last_read_only_.load() > now - read_only_reconnect_interval;
        auto connection = connect_();
        connection->on_read_only_ = [this] { report_read_only(); };
        connection->opened_at_ = now;
        connection->keep_until_ = failing_over ? now + read_only_reconnect_interval : now;
        const std::lock_guard lock(mutex_);
        if (failures_ > 0) recovery_.outage = Time::clock::now() - failing_since_;
        failures_ = 0;
        return connection;
    } catch (const Error& error) {
        back_off(error);
        throw;
    }
}

// Returns an idle or new connection for a slot from take_slot(). Frees the slot if it throws.
PooledConnection Pool::fill_slot(bool spare) {
    try {
        while (auto connection = pop_idle()) {
            if (connection->usable()) return {*this, std::move(connection), spare};
            ++lost_;
        }
        return {*this, open_connection(), spare};
    } catch (...) {
        free_slot(nullptr, spare);
        throw;
    }
}

Pool::Pool(
    Connect connect, std::size_t size, std::chrono::milliseconds acquire_timeout, Backoff reconnect)
    : connect_(std::move(connect)), acquire_timeout_(acquire_timeout), reconnect_(reconnect) {
    reserve(std::max<std::size_t>(size, 1));
}

PooledConnection Pool::acquire(std::stop_token stop, bool spare) {
    take_slot(spare, stop, acquire_timeout_);
    return fill_slot(spare);
}

// The slot joins the pool only with its connection, so that no waiter gets one that cannot be filled.
PooledConnection Pool::acquire_or_grow() {
    std::unique_lock lock(mutex_);
    if (!closed_ && taken_ >= size_ && growth_left_ > 0) {
        --growth_left_;
        lock.unlock();
        try {
            auto connection = open_connection();
            lock.lock();
            idle_.reserve(++size_);
            ++grown_;
            ++taken_;
            return {*this, std::move(connection), false};
        } catch (const Error&) {
            lock.lock();
            ++growth_left_;
        }
    }
    lock.unlock();
    return acquire();
}

PooledConnection Pool::acquire_spare(std::mutex& turn, std::stop_token stop) {
    {
        const std::lock_guard lock(turn);
        take_slot(true, stop, max_timeout);
    }
    return fill_slot(true);
}

PooledConnection Pool::try_acquire_spare() {
    {
        const std::lock_guard lock(mutex_);
        if (closed_ || !waiters_.empty() || !try_take_slot(true)) return {};
    }
    return fill_slot(true);
}

PooledConnection Pool::try_acquire_idle() {
    const std::lock_guard lock(mutex_);
    if (idle_.empty() || !try_take_slot(false)) return {};
    // After a failover, any connection may still lead to the old server, so they take turns.
    if (last_read_only_.load() != Time::min())
        std::rotate(idle_.begin(), idle_.begin() + 1, idle_.end());
    auto connection = std::move(idle_.back());
    idle_.pop_back();
    return {*this, std::move(connection), false};
}

void Pool::reserve(std::size_t size) {
    const std::lock_guard lock(mutex_);
    size += grown_;
    if (size <= size_) return;
    idle_.reserve(size); // so that free_slot() never allocates
    size_ = size;
    serve_waiters();
}

void Pool::close() noexcept {
    std::vector<std::unique_ptr<Connection>> unused;
    const std::lock_guard lock(mutex_);
    closed_ = true;
    unused.swap(idle_);
    for (auto* waiter : waiters_) waiter->ready.notify_one();
}

std::size_t Pool::waiting() const {
    const std::lock_guard lock(mutex_);
    return waiters_.size();
}

std::size_t Pool::size() const {
    const std::lock_guard lock(mutex_);
    return size_;
}

std::size_t Pool::in_use() const {
    const std::lock_guard lock(mutex_);
    return taken_;
}

void Pool::free_slot(std::unique_ptr<Connection> connection, bool spare) noexcept {
    std::unique_ptr<Connection> surplus; // closed outside the lock
    const std::lock_guard lock(mutex_);
    if (closed_ || (connection && is_stale(*connection)))
        surplus = std::move(connection);
    else if (connection)
        idle_.push_back(std::move(connection));
    if (surplus) ++lost_;
    --taken_;
    if (spare) --spares_;
    serve_waiters();
}

void ReturnToPool::operator()(Connection* released) const noexcept {
    std::unique_ptr<Connection> connection(released);
    if (connection->in_transaction() && connection->usable()) connection->rollback();
    connection->reset_session();
    if (!connection->usable()) {
        connection.reset();
        ++pool->lost_;
    }
    pool->free_slot(std::move(connection), spare);
}

void PooledConnection::discard() noexcept {
    if (!connection_) return;
    const auto [pool, spare] = connection_.get_deleter();
    if (!connection_->usable()) ++pool->lost_;
    std::default_delete<Connection>()(connection_.release());
    pool->free_slot(nullptr, spare);
}

} // namespace rowq::detail::db
