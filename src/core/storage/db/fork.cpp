// The fork handlers behind OwningProcess and CloseOnFork.
#include "core/storage/db/fork.hpp"

#include "core/foundation/base/never_destroyed.hpp"

#include <rowq/error.hpp>

#include <fcntl.h>
#include <fmt/format.h>
#include <pthread.h>
#include <sys/stat.h>
#include <unistd.h>

#include <mutex>

namespace rowq::detail::db {

namespace {

// Guards the list, and is held across fork().
std::mutex& close_on_fork_mutex() {
    static auto& mutex = never_destroyed<std::mutex>();
    return mutex;
}
CloseOnFork* close_on_fork_list = nullptr;

} // namespace

unsigned fork_depth() noexcept {
    static unsigned depth = 0; // written only while the child has a single thread
    [[maybe_unused]] static const int registered =
        pthread_atfork(nullptr, nullptr, [] { ++depth; });
    return depth;
}

void OwningProcess::check(std::string_view object) const {
    if (is_current()) return;
    throw Error(
        ErrorCode::closed,
        fmt::format(
            "this {} was inherited through fork() and belongs to the parent process; create a new "
            "Broker in the child",
            object));
}

CloseOnFork::CloseOnFork(int descriptor) noexcept : descriptor_(descriptor) {
    [[maybe_unused]] static const int registered = pthread_atfork(
        [] { close_on_fork_mutex().lock(); }, [] { close_on_fork_mutex().unlock(); },
        [] {
            close_all();
            close_on_fork_mutex().unlock();
        });
    struct stat status {};
    if (::fstat(descriptor, &status) != 0) return;
    device_ = status.st_dev;
    inode_ = status.st_ino;
    const std::lock_guard lock(close_on_fork_mutex());
    next_ = std::exchange(close_on_fork_list, this);
}

CloseOnFork::~CloseOnFork() {
    const std::lock_guard lock(close_on_fork_mutex());
    auto** link = &close_on_fork_list;
    while (*link != nullptr && *link != this) link = &(*link)->next_;
    if (*link != nullptr) *link = next_;
}

// Replaces the descriptors with /dev/null. That keeps their numbers in use, so an inherited native
// handle cannot reach a file that is opened later.
void CloseOnFork::close_all() noexcept {
    const int placeholder = ::open("/dev/null", O_RDONLY | O_CLOEXEC);
    for (auto* entry = std::exchange(close_on_fork_list, nullptr); entry != nullptr;
         entry = entry->next_) {
        struct stat status {};
        const bool same = ::fstat(entry->descriptor_, &status) == 0 &&
                          status.st_dev == entry->device_ && status.st_ino == entry->inode_;
        if (!same) continue;
        if (::dup2(placeholder, entry->descriptor_) >= 0)
            ::fcntl(entry->descriptor_, F_SETFD, FD_CLOEXEC);
        else
            ::close(entry->descriptor_);
    }
    if (placeholder >= 0) ::close(placeholder);
}

} // namespace rowq::detail::db
