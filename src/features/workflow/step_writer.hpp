// Stores a finished step, and learns in the same round trip whether its job may go on.
//
// That test reads two more tables, which makes the insert about half again as expensive. So when a few inserts are
// under way, further steps queue up, and then share one insert, one test and one commit. A step that is alone never
// waits for company.
#pragma once

#include "features/workflow/store.hpp"

#include <condition_variable>

namespace rowq::detail::workflow {

// One per subscription. Thread safe.
class StepWriter {
public:
    struct Request {
        Promise step;
        Id job;
        int attempt;
        bool reads_cancel_requests;
        bool may_share; // the caller need not know whether the stored row is its own
    };

    explicit StepWriter(std::shared_ptr<Store> store) : store_(std::move(store)) {}

    // Returns true if the step was stored and its job may go on. After false, the row may or may not exist.
    [[nodiscard]] bool store_if_job_may_go_on(const Request& request);

private:
    struct Queued {
        explicit Queued(const Request& of) : request(of) {}
        const Request& request;
        bool is_taken = false;
        std::optional<bool> result = {};
        std::condition_variable changed;
    };

    [[nodiscard]] bool write_alone(const Request& request) const;
    [[nodiscard]] std::set<Id> write_together(const std::vector<Queued*>& steps) const;
    void end_write(const std::vector<Queued*>& steps, const std::set<Id>& going_on);

    const std::shared_ptr<Store> store_;
    std::mutex mutex_; // guards what follows, and each Queued
    std::vector<Queued*> queue_;
    std::size_t writes_ = 0; // under way
};

} // namespace rowq::detail::workflow
