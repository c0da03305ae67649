// A crash costs each job that its process has claimed an attempt, whether or not it has started. So not every
// claimed job may wait for a worker, or share a batch. These are the bounds on what a subscription keeps.
#pragma once

#include "core/engine/consume/schedule/job_index.hpp"
#include "core/engine/consume/schedule/suspects.hpp"

#include <optional>
#include <set>
#include <span>

namespace rowq::detail::consume {

// Jobs that it does not keep appear in take_releases(). Does no I/O. Not thread safe.
class HeldJobs : public JobIndex {
public:
    struct Config {
        std::size_t batch_size = 1;
        bool batch_shares_transaction = false;
        std::optional<int> unshared_attempt = {}; // a job on this attempt gets a batch of its own
        bool has_spare_attempts = true;           // false: a crash would make any claimed job dead
        SuspectSlot* suspect_slot = nullptr;      // may be null if no job is a suspect
        int first_suspect_attempt = 1;
    };

    explicit HeldJobs(const Config& config) noexcept
        : suspects(config.suspect_slot, config.first_suspect_attempt), config_(config) {}

    Suspects suspects;

    // Takes the jobs of a claim, of which `free_workers` can start now. The others must start by `start_by`.
    // Returns whether it has kept all.
    bool admit(const JobList& jobs, std::size_t free_workers, Time start_by, Time now);
    // Releases the jobs of a claim that may not start.
    void reject(std::span<const JobPtr> jobs, Time now);

    void job_done(ScheduledJob& job, Time now);

    // Nothing is claimed or started before this time, which is in the past unless rejected jobs are on their way back.
    [[nodiscard]] Time blocked_until() const noexcept {
        return rejected_.empty() ? Time{} : rejected_deadline_;
    }
    [[nodiscard]] bool may_prefetch() const noexcept { return may_prefetch_; }

    [[nodiscard]] bool batches() const noexcept { return config_.batch_size > 1; }
    [[nodiscard]] std::size_t batch_size() const noexcept { return config_.batch_size; }
    // Batches start small again after a job that had to run alone, or a rollback, and double from there.
    [[nodiscard]] std::size_t next_batch_size() const noexcept { return next_batch_size_; }
    void shrink_batches() noexcept { next_batch_size_ = 1; }

private:
    void admit_singly(const JobList& jobs, std::size_t free_workers, Time start_by, Time now);
    void admit_batch(const JobList& jobs, Time now);

    const Config config_;
    std::size_t next_batch_size_ = config_.batch_size;
    std::set<const ScheduledJob*> rejected_;
    Time rejected_deadline_{};
    bool may_prefetch_ = config_.has_spare_attempts;
    Time no_prefetch_until_{};
};

} // namespace rowq::detail::consume
