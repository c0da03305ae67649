// Tells Python's hooks what has become of jobs.
//
// Outcomes commit on the broker's threads, which never enter Python. So each becomes a notice, and waits here for
// the thread that calls the hooks. A process that has to end before that pushes its notices as jobs.
#pragma once

#include <rowq/json.hpp>
#include <rowq/rowq.hpp>
#include <rowq/workflow.hpp>

#include <condition_variable>
#include <deque>
#include <map>
#include <mutex>

namespace rowq::python {

inline constexpr const char* hook_kind = "rowq.hooks";

// Thread safe.
class OutcomeNotices final : public Observer {
public:
    explicit OutcomeNotices(std::shared_ptr<Observer> next) : next_(std::move(next)) {}

    // Asks for notices about a stored kind, which may be an alias of `task`. Call it before the broker starts.
    void watch(
        const std::string& kind, const std::string& task, const std::vector<std::string>& outcomes);
    // Keeps the payload, because an ack deletes the job's row.
    void note_start(const Delivery& job, const std::string& payload);
    // Forgets a run that was cancelled and has not acked, which no event reports.
    void note_abandoned(const Id& job, int attempt);
    void on(const Event& event) noexcept override;

    // Waits for a notice, and returns it as JSON, or nothing after close(). It is pending until the next call.
    [[nodiscard]] std::optional<std::string> next();
    [[nodiscard]] std::size_t pending() const noexcept { return pending_; }
    // Returns whether the hooks have been called for all notices within that time.
    bool wait_until_delivered(std::chrono::milliseconds limit);
    // Returns a job for each pending notice that has a hook.
    [[nodiscard]] std::vector<NewJob<std::string>> close();

private:
    struct Watched {
        std::string task;
        std::vector<std::string> outcomes;
    };
    struct Notice {
        Id id = {};
        int attempt = 0;
        std::string kind = {}, queue = {}, payload = {}, error = {};
        std::string outcome = {}; // empty if it has no hook; Python then only forgets the run

        [[nodiscard]] std::string json() const;
    };

    void add(Notice notice);

    const std::shared_ptr<Observer> next_;
    std::map<std::string, Watched, std::less<>> watched_;

    std::mutex mutex_; // guards what follows
    std::condition_variable changed_;
    std::map<std::pair<Id, int>, Notice> unsettled_; // by job and attempt
    std::deque<Notice> queue_;
    std::atomic<std::size_t> pending_ = 0;
    bool first_is_taken_ = false, is_closed_ = false;
};

} // namespace rowq::python
