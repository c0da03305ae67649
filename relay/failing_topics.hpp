// A job whose destination fails uses no attempt, so its row can neither drive a backoff nor say why it
// waits. The relay remembers both for each topic instead.
#pragma once

#include <chrono>
#include <map>
#include <mutex>
#include <string>

namespace rowq::relay {

// A topic is forgotten when it takes a message, or when no job has come back for it: the jobs may have
// been deleted, or published by another relay. Thread safe.
class FailingTopics {
public:
    using Time = std::chrono::steady_clock::time_point;

    // Returns how long the topic's jobs should wait: half as long as it has failed, from 1 s to 30 s.
    std::chrono::milliseconds add(const std::string& topic, std::string reason, Time now);
    // Like add(), for a topic that was not tried. If it is not failing, only returns the shortest wait.
    std::chrono::milliseconds extend(const std::string& topic, Time now);
    void remove(const std::string& topic);

    [[nodiscard]] bool contains(const std::string& topic) const;
    // Names the first few topics with their reasons. Empty if there is none.
    [[nodiscard]] std::string describe(Time now);

private:
    struct Failure {
        Time since;
        Time expiry = {};
        std::string reason = {};

        std::chrono::milliseconds schedule_retry(Time now);
    };

    void forget_expired(Time now);

    mutable std::mutex mutex_; // guards what follows
    std::map<std::string, Failure> failures_;
    Time next_sweep_;
};

// Puts the topic in front of a sink's reason, which need not name it.
[[nodiscard]] std::string about_topic(const std::string& topic, const std::string& reason);

} // namespace rowq::relay
