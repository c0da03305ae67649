// A job whose request was never sent uses no attempt, so its row can neither drive a backoff nor say
// why it waits. The worker remembers both for each endpoint instead.
#pragma once

#include "handlers/post/http_client.hpp"

#include <chrono>
#include <condition_variable>
#include <mutex>
#include <optional>
#include <string>
#include <thread>

namespace rowq::handlers::post {

// Chooses when the jobs of an unreachable endpoint come back, if claims cannot be stopped for it.
class ReturnPacer {
public:
    using Time = std::chrono::steady_clock::time_point;

    // Returns half as long as the outage has lasted, from 1 s to 5 min. Within that maximum, the jobs
    // also come back at least 20 ms apart, so that a backlog does not keep the database busy.
    [[nodiscard]] std::chrono::milliseconds next_delay(Time outage_start, Time now);

private:
    Time last_return_;
};

// An endpoint is unreachable from a failed connection until a probe connects. A thread probes once a
// second during that time, so recovery needs no job, and no worker waits for a probe. Thread safe.
class Reachability {
public:
    // Throws UsageError if the URL is invalid. `stops_claims` says that the subscription claims no job
    // while there is a problem().
    Reachability(std::string url, std::optional<std::string> ca_file, bool stops_claims);

    // Takes the error of a request that got no connection. Returns true if that begins an outage.
    bool connection_failed(const std::string& error);

    // Why the endpoint is unreachable. Empty if it is not.
    [[nodiscard]] std::string problem() const;

    // For how long to snooze a job that was claimed, but cannot be sent.
    [[nodiscard]] std::chrono::milliseconds next_delay();

private:
    void probe_during_outages(const std::stop_token& stop);
    void set_problem(const std::string& error);

    HttpClient client_;
    const bool stops_claims_;
    mutable std::mutex mutex_; // guards what follows
    std::condition_variable_any changed_;
    std::string problem_;
    ReturnPacer::Time outage_start_;
    ReturnPacer pacer_;
    std::jthread prober_; // last, because it uses the other members
};

} // namespace rowq::handlers::post
