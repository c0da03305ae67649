// Safety after fork(). A child inherits the parent's sockets, file locks and locked mutexes, but
// not its threads, so it can neither use nor destroy the objects that own them.
#pragma once

#include <sys/types.h>

#include <atomic>
#include <memory>
#include <string_view>
#include <utility>

namespace rowq::detail::db {

// A counter that increases by one in the child at each fork(). Used to detect inherited objects.
[[nodiscard]] unsigned fork_depth() noexcept;

// Remembers which process created an object.
class OwningProcess {
public:
    [[nodiscard]] bool is_current() const noexcept { return depth_ == fork_depth(); }

    // Throws `closed` if called in a forked child. `object` is the object's name in the message.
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

// Returns the process-wide singleton of T, which is never destroyed. A forked child gets a new one.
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

// While this object exists, forked children get /dev/null in place of the descriptor. A child's
// copy would keep a database session or file lock alive after the parent has died. It is safe to
// close the descriptor before destroying this object.
class CloseOnFork {
public:
    explicit CloseOnFork(int descriptor) noexcept;
    ~CloseOnFork();
    CloseOnFork(const CloseOnFork&) = delete;
    CloseOnFork& operator=(const CloseOnFork&) = delete;

private:
    static void close_all() noexcept;

    int descriptor_;
    dev_t device_ = 0; // with inode_, detects that the descriptor now refers to another file
    ino_t inode_ = 0;
    CloseOnFork* next_ = nullptr;
};

} // namespace rowq::detail::db
