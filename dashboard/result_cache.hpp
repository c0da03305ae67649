// Shares recent results among clients, which bounds the load that dashboards put on the database.
#pragma once

#include <chrono>
#include <functional>
#include <future>
#include <map>
#include <memory>
#include <mutex>
#include <string>

namespace rowq::dashboard {

// A result is kept for 50 times as long as it took to compute, so repeating one query takes about
// 2 % of one connection's time, however many clients poll. Thread safe.
class ResultCache {
public:
    // Returns a recent or pending result with this key, or else calls `compute`. An exception
    // reaches all who wait for the result, and is not kept.
    // `refresh` always calls `compute`; later callers share the new result.
    [[nodiscard]] std::string get(
        const std::string& key, bool refresh, const std::function<std::string()>& compute);

    // Forgets all results, including pending ones.
    void clear();

private:
    using Time = std::chrono::steady_clock::time_point;

    struct Entry {
        std::shared_future<std::string> result;
        Time expires = Time::max(); // guarded by `mutex_`
    };

    std::mutex mutex_;
    std::map<std::string, std::shared_ptr<Entry>> entries_;
};

} // namespace rowq::dashboard
