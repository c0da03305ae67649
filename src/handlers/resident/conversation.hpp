// One job on one worker, from the message that sends it to the end of its handler.
//
// The job's own thread blocks on the socket, or in the database for one of the handler's calls. So another thread
// decides when the handler has to stop.
#pragma once

#include "handlers/resident/dispatcher.hpp"
#include "handlers/resident/worker.hpp"

#include <atomic>

namespace rowq::handlers::resident {

// What the jobs of one handler have in common.
struct JobSettings {
    std::string handler; // the kind that was subscribed, of which the job's may be an alias
    std::shared_ptr<JobTable> table;
    std::optional<std::chrono::milliseconds> timeout;
    std::chrono::milliseconds kill_after; // from the request to stop
};

enum class Shutdown : std::uint8_t { none, within_grace, after_grace };

// Returns the members that tell a worker which job is meant.
[[nodiscard]] Json describe_job(const Delivery& job, const JobSettings& settings);

// Returns the outcome that gives a job back without using an attempt.
[[nodiscard]] Outcome release(const Delivery& job);

class Conversation {
public:
    // All arguments must outlive it.
    Conversation(Worker& worker, const Delivery& job, const JobSettings& settings)
        : worker_(worker), job_(job), settings_(settings) {}

    // Sends the job, and answers its calls. Returns once the handler has ended.
    void talk(const std::optional<std::string>& payload);
    // Call it regularly during talk(), on another thread. Does not block.
    void watch(Time now, Shutdown shutdown);

    // The rest is for afterwards.
    [[nodiscard]] bool has_process_ended() const noexcept { return ending_.has_value(); }
    [[nodiscard]] bool was_terminated() const noexcept {
        return ending_ && ending_->was_terminated;
    }
    [[nodiscard]] bool has_timed_out() const noexcept { return cause_ == Cause::timed_out; }
    // Returns or throws as a C++ handler would.
    [[nodiscard]] Outcome conclude(bool is_stopping);

private:
    enum class Cause : std::uint8_t { none, timed_out, cancelled, lost, stopped };

    // The message "outcome".
    struct Report {
        std::optional<Outcome> outcome = {}; // empty: it has obeyed a request to stop
        std::optional<std::string> error = {}, result = {}, result_error = {};
        std::string details = {};
    };

    [[nodiscard]] Report answer_calls();
    [[nodiscard]] Json answer(const Json& call);
    [[nodiscard]] bool was_asked_to_stop() const;
    [[nodiscard]] Cause cause_to_stop(Time now, Shutdown shutdown) const;
    void wait_for_process(std::chrono::milliseconds patience);
    [[nodiscard]] Outcome conclude_from(const Report& report) const;
    [[nodiscard]] Outcome conclude_from(const Process::Ending& ending, bool is_stopping) const;
    [[nodiscard]] JobTimeout timeout(
        const std::string& then, std::optional<Outcome> outcome, std::string details) const;

    Worker& worker_;
    const Delivery& job_;
    const JobSettings& settings_;
    const Time started_at_ = Clock::now();
    std::optional<Dispatcher> dispatcher_; // a job without calls does not pay for it
    std::optional<Report> report_;
    std::optional<Process::Ending> ending_;
    std::string violation_;             // of the protocol
    bool was_undelivered_ = false;      // the process was gone before the job was sent
    bool was_call_interrupted_ = false; // the engine may learn of a stop before watch() does

    std::atomic<bool> was_sent_ = false;
    std::atomic<Cause> cause_ = Cause::none;
    mutable std::mutex mutex_; // guards what follows
    bool has_ended_ = false, knows_of_shutdown_ = false, knows_cause_ = false;
    bool was_signalled_ = false;
    std::optional<Time> kill_at_;
    bool has_killed_ = false; // this job is why its process was killed
};

} // namespace rowq::handlers::resident
