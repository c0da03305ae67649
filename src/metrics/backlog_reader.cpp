#include "metrics/backlog_reader.hpp"

#include <exception>

namespace rowq::detail::metrics {

namespace {

constexpr std::chrono::milliseconds max_reading_wait{200};

std::optional<TableStats> try_stats(const Admin& admin) try {
    return admin.stats();
} catch (const std::exception&) {
    return std::nullopt;
}

std::vector<LimitStatus> try_limits(const Admin& admin) try {
    return admin.limits();
} catch (const std::exception&) {
    return {};
}

std::optional<ScheduleStats> try_schedule_stats(const Admin& admin) try {
    return admin.schedule_stats();
} catch (const std::exception&) {
    return std::nullopt;
}

} // namespace

void BacklogReader::refresh() {
    using std::chrono::steady_clock;
    const std::lock_guard lock(mutex_);
    adopt_finished_reading();
    const auto now = steady_clock::now();
    if (in_progress_.valid()) return;
    if (latest_ && std::chrono::floor<std::chrono::milliseconds>(now - latest_->ended) < refresh_)
        return;
    started_ = now;
    in_progress_ = std::async(std::launch::async, [this] {
        auto stats = try_stats(admin_);
        const auto schedules = stats ? try_schedule_stats(admin_) : std::nullopt;
        auto limits = stats ? try_limits(admin_) : std::vector<LimitStatus>();
        return std::make_shared<const Reading>(
            Reading{std::move(stats), std::move(limits), steady_clock::now(), schedules});
    });
}

std::shared_ptr<const BacklogReader::Reading> BacklogReader::latest() {
    std::unique_lock lock(mutex_);
    if (const auto reading = in_progress_; reading.valid()) {
        const auto deadline = started_ + max_reading_wait;
        lock.unlock();
        reading.wait_until(deadline);
        lock.lock();
    }
    adopt_finished_reading();
    return latest_;
}

void BacklogReader::adopt_finished_reading() {
    if (in_progress_.valid() &&
        in_progress_.wait_for(std::chrono::seconds(0)) == std::future_status::ready)
        latest_ = std::exchange(in_progress_, {}).get();
}

} // namespace rowq::detail::metrics
