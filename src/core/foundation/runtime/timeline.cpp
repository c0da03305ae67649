#include "core/foundation/runtime/timeline.hpp"

#include "core/foundation/base/never_destroyed.hpp"

#include <pthread.h>

#include <list>
#include <mutex>
#include <random>
#include <utility>

namespace rowq::detail::runtime {

// The application's own brokers know only the URL of a test's database, and must share its time.
struct Timeline::Simulations {
    // The mutex is held across fork(), so that a child does not inherit it locked.
    static Simulations& instance() {
        static auto& all = never_destroyed<Simulations>();
        constexpr auto unlock = [] { all.mutex.unlock(); };
        [[maybe_unused]] static const int registered =
            pthread_atfork([] { all.mutex.lock(); }, unlock, unlock);
        return all;
    }

    std::mutex mutex;
    std::list<std::pair<std::string, std::weak_ptr<Microseconds>>> by_name; // newest first
};

Timeline Timeline::simulate(std::string name) {
    auto& all = Simulations::instance();
    const std::lock_guard lock(all.mutex);
    std::erase_if(all.by_name, [](const auto& entry) { return entry.second.expired(); });
    auto skipped = std::make_shared<Microseconds>(0);
    all.by_name.emplace_front(std::move(name), skipped);
    return Timeline(std::move(skipped));
}

// A test database that was created from the URL of another has both names in its own.
Timeline Timeline::of(std::string_view url) {
    auto& all = Simulations::instance();
    const std::lock_guard lock(all.mutex);
    for (const auto& [name, weak] : all.by_name) {
        if (auto skipped = weak.lock(); skipped && url.find(name) != std::string_view::npos)
            return Timeline(std::move(skipped));
    }
    return real();
}

namespace {

class SkippingClock final : public Clock {
public:
    SkippingClock(std::shared_ptr<const Clock> clock, Timeline timeline)
        : clock_(std::move(clock)), timeline_(std::move(timeline)) {}
    [[nodiscard]] Timestamp now() const override { return clock_->now() + timeline_.skipped(); }

private:
    const std::shared_ptr<const Clock> clock_;
    const Timeline timeline_;
};

} // namespace

std::shared_ptr<const Clock> Timeline::apply_to(std::shared_ptr<const Clock> clock) const {
    if (!is_simulated()) return clock;
    return std::make_shared<SkippingClock>(std::move(clock), *this);
}

// A multiplicative hash of the time has no state, so forked processes do not repeat each other's values.
double Timeline::jitter() const noexcept {
    if (is_simulated()) return 0;
    const auto ticks = static_cast<std::uint64_t>(now().time_since_epoch().count());
    return static_cast<double>(ticks * 0x9e3779b97f4a7c15U >> 11U) * 0x1p-53;
}

std::uint64_t random_number() {
    std::random_device source;
    return std::uniform_int_distribution<std::uint64_t>()(source);
}

} // namespace rowq::detail::runtime
