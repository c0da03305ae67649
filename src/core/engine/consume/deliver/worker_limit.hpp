// Passes the number of usable workers to a subscription's consumer, which may not exist yet, or any more.
#pragma once

#include <cstddef>
#include <functional>
#include <mutex>
#include <optional>
#include <utility>

namespace rowq::detail::consume {

// See rowq::worker_limit_of(). Thread safe.
class WorkerLimit {
public:
    void set(std::size_t workers) {
        const std::lock_guard lock(mutex_);
        workers_ = workers;
        if (listener_) listener_(workers);
    }

    // The listener gets the current number at once, if there is one. An empty listener ends the calls.
    void listen(std::function<void(std::size_t)> listener) {
        const std::lock_guard lock(mutex_);
        listener_ = std::move(listener);
        if (listener_ && workers_) listener_(*workers_);
    }

private:
    std::mutex mutex_; // guards what follows, and is locked before that of a consumer
    std::optional<std::size_t> workers_;
    std::function<void(std::size_t)> listener_;
};

} // namespace rowq::detail::consume
