#include "db/sqlite/commit_watcher.hpp"

#include "base/value_conversions.hpp"

#include <rowq/error.hpp>

#include <fmt/format.h>
#include <sys/inotify.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <chrono>
#include <system_error>
#include <utility>

namespace rowq::detail::db {

namespace {

// How long poll() waits for the write lock. Exceeds both a typical commit and the interval at which
// another process's busy SqliteWriter yields the lock.
constexpr std::chrono::milliseconds max_wait{250};

} // namespace

SqliteCommitWatcher::SqliteCommitWatcher(Database& database, const std::string& log)
    : database_(database), notifications_(inotify_init1(IN_NONBLOCK | IN_CLOEXEC)) {
    if (notifications_ >= 0 && inotify_add_watch(notifications_, log.c_str(), IN_MODIFY) >= 0)
        return;
    const int error = errno;
    std::string why = std::generic_category().message(error);
    if (error == EMFILE) why += "; check fs.inotify.max_user_instances and ulimit -n";
    if (error == ENOSPC) why = "the limit fs.inotify.max_user_watches is reached";
    if (notifications_ >= 0) close(notifications_);
    throw Error(
        ErrorCode::listen,
        fmt::format(
            "{} cannot be watched ({}): jobs from other processes will be found by polling", log,
            why));
}

SqliteCommitWatcher::~SqliteCommitWatcher() { close(notifications_); }

bool SqliteCommitWatcher::poll() noexcept {
    maybe_changed_ |= written();
    if (!maybe_changed_) return false;
    try {
        static const Query data_version{"PRAGMA data_version"};
        const std::array calls{Call{&data_version, {}}};
        const auto results = database_.write(calls, {.response = max_wait});
        const std::int64_t version = as_integer(results.front().at(0, 0)).value();
        maybe_changed_ = false;
        return std::exchange(version_, version) != version;
    } catch (...) {
        return false; // usually the write lock was unavailable; the next call checks again
    }
}

// Drains the inotify events and returns whether there were any. There are few, because the kernel
// coalesces identical events.
bool SqliteCommitWatcher::written() const noexcept {
    alignas(inotify_event) std::array<char, 1024> events;
    bool any = false;
    while (read(notifications_, events.data(), events.size()) > 0) any = true;
    return any;
}

} // namespace rowq::detail::db
