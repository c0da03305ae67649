// Reads the stats of a table in the background, so that a scrape never depends on the database.
#pragma once

#include <rowq/admin.hpp>

#include <chrono>
#include <future>
#include <memory>
#include <mutex>
#include <optional>
#include <utility>
#include <vector>

namespace rowq::detail::metrics {

// Runs at most one reading at a time, and none unless asked. The destructor waits for it. Thread
// safe.
class BacklogReader {
public:
    using Time = std::chrono::steady_clock::time_point;

    struct Reading {
        std::optional<TableStats> stats; // empty if the reading failed
        std::vector<LimitStatus> limits; // empty if they could not be read
        Time ended;
        std::optional<ScheduleStats> schedules; // empty if that part failed
    };

    BacklogReader(Admin admin, std::chrono::milliseconds refresh)
        : admin_(std::move(admin)), refresh_(refresh) {}

    // Starts a reading, unless one is in progress or the latest is recent.
    void refresh();

    // Returns the latest finished reading, or null if there is none. First waits for a reading in
    // progress until it has run for 200 ms.
    [[nodiscard]] std::shared_ptr<const Reading> latest();

private:
    void adopt_finished_reading(); // requires mutex_

    const Admin admin_;
    const std::chrono::milliseconds refresh_;
    std::mutex mutex_; // guards what follows
    std::shared_ptr<const Reading> latest_;
    Time started_;
    std::shared_future<std::shared_ptr<const Reading>> in_progress_; // destroyed before admin_
};

} // namespace rowq::detail::metrics
