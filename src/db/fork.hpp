// Safety after fork(). A child inherits the parent's sockets, file locks and locked mutexes, but
// not its threads, so it can neither use nor destroy the objects that own them.
#pragma once

#include <sys/types.h>

#include <atomic>
#include <memory>
#include <string_view>
#include <utility>

namespace rowq::detail::db {

// Constant within a process, and greater in a child than in its parent.
[[nodiscard]] unsigned fork_depth() noexcept;

// Remembers which process created an object.
class OwningProcess {
public:
    [[nodiscard]] bool is_current() const noexcept { return depth_ == fork_depth(); }

    // Throws `closed` in any other process. `object` names the owner in the message.
    void check(std::string_view object) const;

private:
    unsigned depth_ = fork_depth();
};

// Empties a smart pointer without destroying the object that it owns.
template <class Pointer>
void leak_inherited(Pointer& owner) noexcept {
    union Undestroyed {
        Pointer pointer;
        ~Undestroyed() {} // NOLINT(modernize-use-equals-default): it would be deleted
    } const leaked{std::move(owner)};
}

// The process's only T, which is never destroyed. A child gets a new one.
template <class T>
[[nodiscard]] T& process_local() {
    struct Instance {
        OwningProcess process;
        T value;
    };
    static std::atomic<Instance*> current{nullptr};
    Instance* found = current;
    if (found != nullptr && found->process.is_current()) return found->value;
    auto fresh = std::make_unique<Instance>();
    return current.compare_exchange_strong(found, fresh.get()) ? fresh.release()->value
                                                               : found->value;
}

// While this lives, children get /dev/null in place of the descriptor. Their copy would keep a
// session or file lock alive after the parent has died. The descriptor may be closed first.
class CloseOnFork {
public:
    explicit CloseOnFork(int descriptor) noexcept;
    ~CloseOnFork();
    CloseOnFork(const CloseOnFork&) = delete;
    CloseOnFork& operator=(const CloseOnFork&) = delete;

private:
    static void close_all() noexcept;

    int descriptor_;
    dev_t device_ = 0; // with the inode, detects that the number was reused
    ino_t inode_ = 0;
    CloseOnFork* next_ = nullptr;
};

} // namespace rowq::detail::db
