// Stands in for the handler and measures throughput. Timing starts at the first job, to exclude
// connecting and preparing.
#pragma once

#include <atomic>
#include <chrono>
#include <stdexcept>
#include <thread>

namespace rowq::bench {

using SteadyClock = std::chrono::steady_clock;
using Seconds = std::chrono::duration<double>;

class Stopwatch {
public:
    // The run ends after `jobs` jobs or after `warm_up + duration`, whichever comes first.
    struct Settings {
        long long jobs = 0;
        Seconds duration{2};
        Seconds warm_up{0}; // not measured
        std::chrono::milliseconds handler_time{0};
    };

    explicit Stopwatch(const Settings& settings) noexcept : settings_(settings) {}

    // Sleeps for the handler time and records `count` jobs. Returns false once the run has ended.
    // `count` must be the same in every call. Thread-safe.
    bool handle(long long count = 1) {
        std::this_thread::sleep_for(settings_.handler_time);
        const auto now = SteadyClock::now();
        const long long done = done_ += count;
        if (done == count) first_job_ = now;
        const auto first = first_job_.load();
        const Seconds elapsed = first == SteadyClock::time_point{} ? Seconds(0) : now - first;
        if (elapsed >= settings_.warm_up) start_.set_once(done, elapsed);
        if (done < settings_.jobs && elapsed < settings_.warm_up + settings_.duration) return true;
        end_.set_once(done, elapsed);
        return false;
    }

    // Stores a result that a peer's script measured. Use instead of handle().
    void set(long long jobs, double seconds) noexcept {
        done_ = jobs;
        end_.set_once(jobs, Seconds(seconds));
    }

    // Call after all threads have finished.
    [[nodiscard]] double jobs_per_second() const {
        if (!end_.is_set) throw std::runtime_error("the consumer stopped before the run ended");
        return static_cast<double>(end_.jobs - start_.jobs) / (end_.time - start_.time).count();
    }
    [[nodiscard]] const Settings& settings() const noexcept { return settings_; }
    [[nodiscard]] long long done() const noexcept { return done_; }

private:
    struct Reading {
        void set_once(long long done, Seconds elapsed) noexcept {
            if (is_set || is_set.exchange(true)) return;
            jobs = done;
            time = elapsed;
        }
        std::atomic<bool> is_set{false};
        long long jobs = 0;
        Seconds time{0};
    };

    const Settings settings_;
    std::atomic<long long> done_{0};
    std::atomic<SteadyClock::time_point> first_job_{SteadyClock::time_point{}};
    Reading start_;
    Reading end_;
};

} // namespace rowq::bench
