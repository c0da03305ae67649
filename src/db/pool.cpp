// The connection pool.
#include "db/pool.hpp"

#include <rowq/error.hpp>

#include <fmt/format.h>

#include <algorithm>
#include <atomic>
#include <condition_variable>
#include <list>
#include <optional>
#include <random>
#include <utility>

namespace rowq::detail::db {

namespace {

using namespace std::chrono_literals;
using Time = std::chrono::steady_clock::time_point;

constexpr auto first_pause = 200ms; // reconnect backoff; jitter shortens it by up to half
constexpr auto max_pause = 5'000ms;
constexpr std::chrono::milliseconds max_wait =
    std::chrono::hours(24 * 365); // keeps deadlines within the clock's range

// While the URL still leads to a read-only server, a connection is replaced at most this often.
constexpr auto read_only_reconnect_interval = 500ms;

Error closed_error() { return {ErrorCode::closed, "the connections to the database were closed"}; }

} // namespace

// A caller first reserves a slot ("place") and then finds or opens a connection for it. This allows
// connecting outside the lock without exceeding the pool size.
struct Pool::Shared {
    // A thread waiting for a slot. Lives on that thread's stack, and stays in `waiters` until it
    // gets a slot or gives up.
    struct Waiter {
        bool spare;
        std::condition_variable_any ready = {};
        bool served = false;
    };

    Connect connect;
    std::chrono::milliseconds acquire_timeout;

    mutable std::mutex mutex;
    std::size_t size = 0;
    std::size_t taken = 0;
    std::size_t spares = 0; // slots in `taken` that were acquired with `spare`
    bool closed = false;
    std::vector<std::unique_ptr<Connection>> idle; // most recently used is reused first
    std::list<Waiter*> waiters;

    std::chrono::milliseconds pause{0}; // current reconnect backoff; 0 after a success
    Time next_attempt;
    std::optional<Error> last_error;
    std::minstd_rand random{std::random_device{}()};

    std::atomic<Time> last_read_only{Time::min()};

    [[nodiscard]] bool is_stale(const Connection& connection) const noexcept {
        return connection.opened_at_ <= last_read_only.load() &&
               Time::clock::now() >= connection.keep_until_;
    }

    [[nodiscard]] bool try_take(bool spare) noexcept {
        if (taken >= size || (spare && spares + 1 >= size)) return false;
        ++taken;
        if (spare) ++spares;
        return true;
    }

    // Hands free slots to waiters. Called whenever a slot becomes available, so no waiter that
    // could be served stays in the list.
    void serve_waiters() noexcept {
        waiters.remove_if([this](Waiter* waiter) {
            waiter->served = try_take(waiter->spare);
            if (waiter->served) waiter->ready.notify_one();
            return waiter->served;
        });
    }

    void free_place(bool spare) noexcept {
        --taken;
        if (spare) --spares;
        serve_waiters();
    }

    void take_place(bool spare, const std::stop_token& stop, std::chrono::milliseconds limit);
    void failed(const Error& error);
    std::unique_ptr<Connection> pop_idle();
    std::unique_ptr<Connection> make();
    std::unique_ptr<Connection> find_or_make(bool spare);
};

void Pool::Shared::take_place(
    bool spare, const std::stop_token& stop, std::chrono::milliseconds limit) {
    const auto deadline = std::chrono::steady_clock::now() + std::min(limit, max_wait);
    std::unique_lock lock(mutex);
    if (closed || stop.stop_requested()) throw closed_error();
    if (try_take(spare)) return;
    Waiter self{spare};
    waiters.push_back(&self);
    self.ready.wait_until(lock, stop, deadline, [&] { return self.served || closed; });
    if (self.served) return;
    std::erase(waiters, &self);
    if (closed || stop.stop_requested()) throw closed_error();
    Error::Details details;
    details.retryable = true;
    throw Error(
        ErrorCode::database,
        fmt::format(
            "no connection became available within {} ms: all {} pooled connections are in "
            "use; increase pool_size or shorten the handlers",
            acquire_timeout.count(), size),
        std::move(details));
}

std::unique_ptr<Connection> Pool::Shared::pop_idle() {
    std::vector<std::unique_ptr<Connection>> stale; // closed outside the lock
    const std::lock_guard lock(mutex);
    if (last_read_only.load() != Time::min()) {
        for (auto& candidate : idle) {
            if (is_stale(*candidate)) stale.push_back(std::move(candidate));
        }
        std::erase(idle, nullptr);
    }
    if (idle.empty()) return nullptr;
    auto connection = std::move(idle.back());
    idle.pop_back();
    return connection;
}

void Pool::Shared::failed(const Error& error) {
    const std::lock_guard lock(mutex);
    last_error = error;
    const auto now = std::chrono::steady_clock::now();
    // Concurrent failures during one outage increase the backoff only once.
    if (pause > 0ms && now < next_attempt) return;
    pause = pause == 0ms ? first_pause : std::min<std::chrono::milliseconds>(pause * 2, max_pause);
    if (error.cause() == ErrorCause::read_only) {
        last_read_only = now;
        pause = std::min(pause, read_only_reconnect_interval);
    }
    std::uniform_int_distribution<std::chrono::milliseconds::rep> jittered(
        pause.count() / 2, pause.count());
    next_attempt = now + std::chrono::milliseconds(jittered(random));
}

std::unique_ptr<Connection> Pool::Shared::make() {
    {
        const std::lock_guard lock(mutex);
        if (pause > 0ms && std::chrono::steady_clock::now() < next_attempt)
            throw Error(*last_error);
    }
    try {
        const auto now = Time::clock::now();
        const bool failing_over = last_read_only.load() > now - read_only_reconnect_interval;
        auto connection = connect();
        connection->on_read_only_ = [this] { last_read_only = Time::clock::now(); };
        connection->opened_at_ = now;
        connection->keep_until_ = failing_over ? now + read_only_reconnect_interval : now;
        const std::lock_guard lock(mutex);
        pause = 0ms;
        return connection;
    } catch (const Error& error) {
        failed(error);
        throw;
    }
}

// The caller must have reserved a slot. The slot is freed if this throws.
std::unique_ptr<Connection> Pool::Shared::find_or_make(bool spare) {
    try {
        while (auto connection = pop_idle())
            if (connection->usable()) return connection;
        return make();
    } catch (...) {
        const std::lock_guard lock(mutex);
        free_place(spare);
        throw;
    }
}

Pool::Pool(Connect connect, std::size_t size, std::chrono::milliseconds acquire_timeout)
    : shared_(std::make_unique<Shared>()) {
    shared_->connect = std::move(connect);
    shared_->acquire_timeout = acquire_timeout;
    reserve(std::max<std::size_t>(size, 1));
}

Pool::~Pool() { close(); }

PooledConnection Pool::acquire(std::stop_token stop, bool spare) {
    shared_->take_place(spare, stop, shared_->acquire_timeout);
    return {*this, shared_->find_or_make(spare), spare};
}

PooledConnection Pool::acquire_spare(std::mutex& line, std::stop_token stop) {
    {
        const std::lock_guard in_line(line);
        shared_->take_place(true, stop, max_wait);
    }
    return {*this, shared_->find_or_make(true), true};
}

PooledConnection Pool::try_acquire_spare() {
    {
        const std::lock_guard lock(shared_->mutex);
        if (shared_->closed || !shared_->waiters.empty() || !shared_->try_take(true)) return {};
    }
    return {*this, shared_->find_or_make(true), true};
}

PooledConnection Pool::try_acquire_idle() {
    const std::lock_guard lock(shared_->mutex);
    if (shared_->idle.empty() || !shared_->try_take(false)) return {};
    auto connection = std::move(shared_->idle.back());
    shared_->idle.pop_back();
    return {*this, std::move(connection), false};
}

void Pool::report_read_only() noexcept { shared_->last_read_only = Time::clock::now(); }

Time Pool::last_read_only() const noexcept { return shared_->last_read_only; }

void Pool::reserve(std::size_t size) {
    const std::lock_guard lock(shared_->mutex);
    if (size <= shared_->size) return;
    shared_->idle.reserve(size); // so that take_back() never allocates
    shared_->size = size;
    shared_->serve_waiters();
}

void Pool::close() noexcept {
    std::vector<std::unique_ptr<Connection>> unused;
    const std::lock_guard lock(shared_->mutex);
    shared_->closed = true;
    unused.swap(shared_->idle);
    for (auto* waiter : shared_->waiters) waiter->ready.notify_one();
}

std::size_t Pool::waiting() const {
    const std::lock_guard lock(shared_->mutex);
    return shared_->waiters.size();
}

std::size_t Pool::size() const {
    const std::lock_guard lock(shared_->mutex);
    return shared_->size;
}

void Pool::take_back(std::unique_ptr<Connection> connection, bool spare) noexcept {
    std::unique_ptr<Connection> surplus; // closed outside the lock
    const std::lock_guard lock(shared_->mutex);
    if (shared_->closed || (connection && shared_->is_stale(*connection)))
        surplus = std::move(connection);
    else if (connection)
        shared_->idle.push_back(std::move(connection));
    shared_->free_place(spare);
}

PooledConnection::PooledConnection(
    Pool& pool, std::unique_ptr<Connection> connection, bool spare) noexcept
    : pool_(&pool), connection_(std::move(connection)), spare_(spare) {}

PooledConnection::PooledConnection(PooledConnection&& other) noexcept
    : pool_(std::exchange(other.pool_, nullptr)),
      connection_(std::move(other.connection_)),
      spare_(other.spare_) {}

PooledConnection& PooledConnection::operator=(PooledConnection&& other) noexcept {
    if (this != &other) {
        release();
        pool_ = std::exchange(other.pool_, nullptr);
        connection_ = std::move(other.connection_);
        spare_ = other.spare_;
    }
    return *this;
}

PooledConnection::~PooledConnection() { release(); }

void PooledConnection::release() noexcept {
    if (!connection_) return;
    if (connection_->in_transaction() && connection_->usable()) connection_->rollback();
    connection_->reset_session();
    if (!connection_->usable()) return discard();
    std::exchange(pool_, nullptr)->take_back(std::move(connection_), spare_);
}

void PooledConnection::discard() noexcept {
    if (!connection_) return;
    connection_.reset();
    std::exchange(pool_, nullptr)->take_back(nullptr, spare_);
}

} // namespace rowq::detail::db
