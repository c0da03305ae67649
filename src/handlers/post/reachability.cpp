#include "handlers/post/reachability.hpp"

#include "core/foundation/platform/threads.hpp"
#include "handlers/post/response_rules.hpp"

#include <algorithm>
#include <utility>

namespace rowq::handlers::post {

using namespace std::chrono_literals;

std::chrono::milliseconds ReturnPacer::next_delay(Time outage_start, Time now) {
    const auto backoff = std::max<Time::duration>((now - outage_start) / 2, 1s);
    last_return_ = std::min(std::max(now + backoff, last_return_ + 20ms), now + 5min);
    return std::chrono::floor<std::chrono::milliseconds>(last_return_ - now);
}

Reachability::Reachability(std::string url, std::optional<std::string> ca_file, bool stops_claims)
    : client_({std::move(url), std::move(ca_file), HttpClient::connect_timeout}),
      stops_claims_(stops_claims) {}

bool Reachability::connection_failed(const std::string& error) {
    const std::lock_guard lock(mutex_);
    if (!problem_.empty()) return false;
    if (!prober_.joinable())
        prober_ = platform::start_thread(
            "rowq-prober", [this](const std::stop_token& stop) { probe_during_outages(stop); });
    outage_start_ = std::chrono::steady_clock::now();
    set_problem(error);
    changed_.notify_one();
    return true;
}

std::string Reachability::problem() const {
    const std::lock_guard lock(mutex_);
    return problem_;
}

std::chrono::milliseconds Reachability::next_delay() {
    if (stops_claims_) return 0ms;
    const std::lock_guard lock(mutex_);
    return pacer_.next_delay(outage_start_, std::chrono::steady_clock::now());
}

// The pause comes first, so that claims also back off if only the probes can connect.
void Reachability::probe_during_outages(const std::stop_token& stop) {
    const auto is_stopping = [&] { return stop.stop_requested(); };
    std::unique_lock lock(mutex_);
    while (changed_.wait(lock, stop, [&] { return !problem_.empty(); })) {
        if (changed_.wait_for(lock, stop, 1s, is_stopping)) return;
        lock.unlock();
        std::string error;
        try {
            error = client_.probe(is_stopping);
        } catch (const std::exception& failure) {
            error = failure.what();
        }
        lock.lock();
        if (error.empty())
            problem_.clear();
        else
            set_problem(error);
    }
}

// libcurl's errors say how long the try took. The text stays the same unless more than that changes.
void Reachability::set_problem(const std::string& error) {
    const auto without_digits = [](std::string text) {
        std::erase_if(text, [](char c) { return c >= '0' && c <= '9'; });
        return text;
    };
    auto text = "the HTTP endpoint is unreachable, so its jobs wait: " +
                without_secrets(error, client_.credentials());
    if (without_digits(text) != without_digits(problem_)) problem_ = std::move(text);
}

} // namespace rowq::handlers::post
