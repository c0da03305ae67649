#include "core/foundation/runtime/service.hpp"

#include "core/foundation/runtime/background.hpp"
#include "core/foundation/runtime/thread_pool.hpp"

#include <array>
#include <condition_variable>
#include <exception>
#include <mutex>
#include <optional>
#include <system_error>
#include <utility>

namespace rowq::detail::runtime {

namespace {

thread_local const void* runtime_of_step = nullptr; // whose step this thread is running

// When a step that is due at `due` stops waiting for the step before it, and gets a thread of its own.
Time end_of_patience(Time due) noexcept {
    return due == never ? never : due + Runtime::max_step_delay;
}

} // namespace

bool in_background() noexcept { return runtime_of_step != nullptr; }

// Two threads sleep. One wakes when the next step is due, and runs all due steps in turn. The other wakes
// max_step_delay later, and takes over if the first is blocked. So any number of short steps that are due
// together cost two wake-ups. Except for serve(), the methods need the mutex.
struct Runtime::Core {
    struct Sleeper {
        std::optional<Deadline> alarm; // empty while no thread sleeps here
        std::condition_variable woken;
    };

    explicit Core(Timeline followed) : timeline(std::move(followed)) {}
    Core(const Core&) = delete;
    Core& operator=(const Core&) = delete;

    ~Core() {
        const std::lock_guard lock(mutex);
        closing = true;
        for (auto& sleeper : sleepers) sleeper.woken.notify_one();
    }

    void add_thread() {
        threads.run([this] { serve(); });
        has_thread = is_thread_starting = true;
    }

    void serve() {
        std::unique_lock lock(mutex);
        is_thread_starting = false;
        while (!closing) {
            if (auto* const timer = timers.take_due(timeline.now())) {
                wake_a_thread_by(end_of_patience(timers.next()));
                ++running_steps;
                static_cast<Service*>(timer)->run(lock);
                --running_steps;
                step_ended.notify_all();
            } else if (!sleep(lock)) {
                return wake_a_thread_by(timers.next());
            }
        }
    }

    // Returns false at once if enough threads sleep already.
    bool sleep(std::unique_lock<std::mutex>& lock) {
        const auto own = std::ranges::find_if(sleepers, [](const auto& one) { return !one.alarm; });
        if (own == sleepers.end()) return false;
        const Time next = timers.next();
        const auto alarm =
            timeline.deadline(a_thread_wakes_by(next) ? end_of_patience(next) : next);
        own->alarm = alarm;
        alarm.wait(own->woken, lock);
        own->alarm.reset();
        return true;
    }

    [[nodiscard]] bool a_thread_wakes_by(Time time) const noexcept {
        return is_thread_starting || std::ranges::any_of(sleepers, [&](const auto& one) {
                   return one.alarm && *one.alarm <= timeline.deadline(time);
               });
    }

    void wake_a_thread_by(Time time) noexcept try {
        if (time == never || a_thread_wakes_by(time)) return;
        for (auto& sleeper : sleepers) {
            if (!sleeper.alarm) continue;
            sleeper.alarm = Deadline(); // it chooses a new alarm itself
            return sleeper.woken.notify_one();
        }
        add_thread();
    } catch (const std::exception&) {
        return; // out of threads: the step waits for one that is running
    }

    // A step that wakes a service is usually about to end, and its thread can then run that service.
    void wake(TimerQueue::Timer& timer, Time at) {
        timers.wake(timer, std::max(at, timeline.now()));
        wake_a_thread_by(runtime_of_step == this ? end_of_patience(timers.next()) : timers.next());
    }

    const Timeline timeline;
    const Time first_tick = timeline.now();
    std::mutex mutex;
    std::condition_variable step_ended;
    TimerQueue timers;
    std::array<Sleeper, 2> sleepers;
    std::size_t running_steps = 0;
    bool has_thread = false;
    bool is_thread_starting = false;
    bool closing = false;
    // Declared last, because its tasks use the other members. A further thread that a slow heartbeat needs lasts
    // until the next heartbeat.
    ThreadPool threads{"rowq-service", std::chrono::seconds(10)};
};

Runtime::Runtime(Timeline timeline) : core_(std::make_shared<Core>(std::move(timeline))) {}

const Timeline& Runtime::timeline() const noexcept { return core_->timeline; }

bool Runtime::wait_until_idle(Deadline deadline) const {
    auto& core = *core_;
    std::unique_lock lock(core.mutex);
    core.wake_a_thread_by(core.timers.next());
    return deadline.wait(core.step_ended, lock, [&] {
        return core.running_steps == 0 && core.timers.next() > core.timeline.now();
    });
}

Service::Service(const Runtime& runtime, Step step, Backoff backoff)
    : core_(runtime.core_), step_(std::move(step)), backoff_(backoff) {}

const Timeline& Service::timeline() const noexcept { return core_->timeline; }

Time Service::next_tick(Duration interval) const noexcept {
    const Time now = timeline().now();
    return now + interval - (now - core_->first_tick) % interval;
}

void Service::start(Time at) {
    const std::lock_guard lock(core_->mutex);
    if (!core_->has_thread) core_->add_thread();
    core_->timers.start(*this);
    core_->wake(*this, at);
}

void Service::wake(Time at) noexcept {
    const std::lock_guard lock(core_->mutex);
    core_->wake(*this, at);
}

void Service::request_stop() noexcept {
    {
        const std::lock_guard lock(core_->mutex);
        core_->timers.stop(*this);
    }
    stop_.request_stop();
}

bool Service::wait(Deadline deadline) const noexcept {
    std::unique_lock lock(core_->mutex);
    return deadline.wait(core_->step_ended, lock, [&] { return !running(); });
}

void Service::stop() noexcept {
    request_stop();
    std::unique_lock lock(core_->mutex);
    core_->step_ended.wait(
        lock, [&] { return !running() || thread_ == std::this_thread::get_id(); });
}

std::string Service::error() const {
    const std::lock_guard lock(core_->mutex);
    return error_;
}

void Service::run(std::unique_lock<std::mutex>& lock) noexcept {
    thread_ = std::this_thread::get_id();
    lock.unlock();
    Time next = never;
    std::optional<std::string> failure;
    runtime_of_step = core_.get();
    try {
        next = step_(timeline().now());
    } catch (const std::exception& error) {
        failure = error.what();
    } catch (...) {
        failure = "unknown exception";
    }
    runtime_of_step = nullptr;
    lock.lock();
    if (failure)
        core_->timers.fail(*this, timeline().now() + backoff_.delay(failures() + 1));
    else
        core_->timers.finish(*this, next);
    error_ = std::move(failure).value_or("");
    thread_ = {};
}

} // namespace rowq::detail::runtime
