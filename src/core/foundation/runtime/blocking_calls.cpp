#include "core/foundation/runtime/thread_pool.hpp"

#include <rowq/detail/blocking_calls.hpp>

#include <deque>
#include <mutex>
#include <utility>

namespace rowq::detail {

struct BlockingCalls::State {
    // Twice the connections that a broker opens for concurrent pushes and steps. More threads would only wait for those.
    static constexpr std::size_t max_threads = 32;

    void serve(std::function<void()> call) {
        for (;;) {
            std::exchange(call, nullptr)();
            const std::lock_guard lock(mutex);
            if (waiting.empty()) return void(--running);
            call = std::move(waiting.front());
            waiting.pop_front();
        }
    }

    std::mutex mutex; // guards the next two
    std::deque<std::function<void()>> waiting;
    std::size_t running = 0;
    ThreadPool threads{"rowq-async"};
};

BlockingCalls::BlockingCalls() : state_(std::make_unique<State>()) {}

BlockingCalls::~BlockingCalls() {
    std::unique_lock lock(state_->mutex);
    const auto discarded = std::exchange(state_->waiting, {});
    lock.unlock(); // their destructors may run any code
}

void BlockingCalls::run(std::function<void()> call) {
    const std::lock_guard lock(state_->mutex);
    if (state_->running == State::max_threads) return state_->waiting.push_back(std::move(call));
    state_->threads.run([state = state_.get(), first = std::move(call)]() mutable {
        state->serve(std::move(first));
    });
    ++state_->running;
}

} // namespace rowq::detail
