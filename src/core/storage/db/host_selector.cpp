#include "core/storage/db/host_selector.hpp"

#include "core/foundation/platform/threads.hpp"
#include "core/storage/db/deadline.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <exception>
#include <utility>

namespace rowq::detail::db {

bool SocketGroup::Member::has_descriptor(int other) const noexcept {
    struct stat status {};
    return ::fstat(other, &status) == 0 && status.st_dev == device && status.st_ino == inode;
}

// There is one entry per descriptor number, so closed sockets do not accumulate.
void SocketGroup::add(int socket) {
    struct stat status {};
    if (::fstat(socket, &status) != 0) return;
    const std::lock_guard lock(mutex_);
    if (is_shut_down_) ::shutdown(socket, SHUT_RDWR);
    std::erase_if(members_, [&](const Member& member) { return member.descriptor == socket; });
    members_.push_back({socket, status.st_dev, status.st_ino});
}

// Works on a duplicate, which the owner cannot close between the check and the shutdown.
void SocketGroup::shut_down() noexcept {
    const std::lock_guard lock(mutex_);
    is_shut_down_ = true;
    for (const Member& member : members_) {
        if (!member.has_descriptor(member.descriptor)) continue;
        const int copy = ::fcntl(member.descriptor, F_DUPFD_CLOEXEC, 0);
        if (copy < 0) continue;
        if (member.has_descriptor(copy)) ::shutdown(copy, SHUT_RDWR);
        ::close(copy);
    }
}

namespace {

// How long a check may wait before other hosts are considered.
constexpr std::chrono::milliseconds host_patience{1'500};
// How long a check waits on an old connection, whose host may have restarted unnoticed.
constexpr std::chrono::milliseconds old_connection_timeout{3'000};

} // namespace

HostSelector::HostSelector(
    std::string name, std::size_t hosts, std::chrono::milliseconds connect_timeout,
    Callbacks callbacks)
    : name_(std::move(name)),
      connect_timeout_(connect_timeout),
      callbacks_(std::move(callbacks)),
      choice_(hosts, std::min(host_patience, connect_timeout / 2)),
      failures_(hosts) {}

HostSelector::~HostSelector() {
    check_sockets_->shut_down();
    const std::lock_guard lock(mutex_);
    stopping_ = true;
    changed_.notify_all();
}

HostRoute HostSelector::select(std::chrono::milliseconds timeout) {
    std::unique_lock lock(mutex_);
    while (threads_.size() < failures_.size())
        threads_.push_back(platform::start_thread(
            "rowq-host-check", [this, host = threads_.size()] { watch(host); }));
    const Time since = Time::clock::now();
    choice_.request(since);
    changed_.notify_all();
    for (;;) {
        if (const auto host = choice_.confirmed(since)) return {*host, sockets_};
        const Time end = std::min(since + std::min(timeout, max_timeout), shutdown_at_);
        if (choice_.all_failed(since) || Time::clock::now() >= end) throw no_host_error(since);
        changed_.wait_until(lock, end);
    }
}

void HostSelector::set_shutdown_deadline(Time at) noexcept {
    const std::lock_guard lock(mutex_);
    shutdown_at_ = at;
    changed_.notify_all();
}

void HostSelector::watch(std::size_t host) {
    std::unique_ptr<HostCheck> connection;
    std::unique_lock lock(mutex_);
    while (!stopping_) {
        const Time now = Time::clock::now();
        if (choice_.is_due(host, now)) {
            choice_.begin_check(host, now);
            lock.unlock();
            auto failure = check(host, connection);
            lock.lock();
            record(host, std::move(failure));
        } else if (connection && !choice_.is_watched(host, now)) {
            lock.unlock();
            connection.reset();
            lock.lock();
        } else {
            changed_.wait_for(lock, HostChoice::check_interval / 2);
        }
    }
}

// A lost connection says nothing about its host, so the check is repeated on a new one.
std::optional<Error> HostSelector::check(
    std::size_t host, std::unique_ptr<HostCheck>& connection) const {
    for (;;) {
        const bool reused = connection != nullptr;
        try {
            if (!reused) connection = callbacks_.connect({host, check_sockets_});
            const auto obstacle =
                connection->obstacle(reused ? old_connection_timeout : connect_timeout_);
            if (obstacle.empty()) return std::nullopt;
            return Error(
                ErrorCode::connect, obstacle, {.retryable = true, .cause = ErrorCause::read_only});
        } catch (const Error& error) {
            connection.reset();
            if (!reused) return error;
        } catch (const std::exception& error) {
            connection.reset();
            return Error(ErrorCode::connect, error.what(), {.retryable = true});
        }
    }
}

void HostSelector::record(std::size_t host, std::optional<Error> failure) {
    using Status = HostChoice::Status;
    auto status = Status::writable;
    if (failure)
        status =
            failure->cause() == ErrorCause::read_only ? Status::read_only : Status::unreachable;
    failures_[host] = std::move(failure);
    const auto change = choice_.finish_check(host, status, Time::clock::now());
    changed_.notify_all();
    if (change == HostChoice::Change::none) return;
    callbacks_.moved(choice_.confirmed(Time::min()).value_or(host));
    if (change == HostChoice::Change::abandoned) sockets_->shut_down();
    sockets_ = std::make_shared<SocketGroup>();
}

// The cause `read_only` keeps the backoff of all callers short, so that they resume soon.
Error HostSelector::no_host_error(Time since) const {
    std::string reasons;
    for (std::size_t host = 0; host < failures_.size(); ++host) {
        const auto& failure = failures_[host];
        std::string_view reason = "no response in time";
        if (failure && choice_.has_failed(host, since)) {
            if (failure->code() == ErrorCode::connect && !failure->retryable()) return *failure;
            reason = failure->server_text().empty() ? failure->text() : failure->server_text();
        }
        reasons += fmt::format("{}host {}: {}", host == 0 ? "" : "; ", host + 1, reason);
    }
    return {
        ErrorCode::connect,
        fmt::format("cannot connect to {}: none of its hosts accepts writes", name_),
        {.server_text = std::move(reasons), .retryable = true, .cause = ErrorCause::read_only}};
}

} // namespace rowq::detail::db
