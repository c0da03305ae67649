// The message of the latest failure of a repeated operation.
#pragma once

#include <atomic>
#include <mutex>
#include <string>
#include <string_view>

namespace rowq::detail::consume {

// Thread safe. Clearing it while it is empty takes no lock.
class LastError {
public:
    // An empty text means that the operation has succeeded.
    void set(std::string_view text) {
        if (text.empty() && !failing_) return;
        const std::lock_guard lock(mutex_);
        text_ = text;
        failing_ = !text.empty();
    }
    [[nodiscard]] std::string text() const {
        const std::lock_guard lock(mutex_);
        return text_;
    }

private:
    std::atomic<bool> failing_ = false;
    mutable std::mutex mutex_;
    std::string text_;
};

} // namespace rowq::detail::consume
