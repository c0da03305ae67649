// Queues claimed jobs by partition key, so that one job per key runs at a time. Performs no I/O.
#pragma once

#include <rowq/value.hpp>

#include <cstddef>
#include <list>
#include <memory>
#include <optional>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

namespace rowq::detail::consume {

// Claims exclude the keys that are tracked here. All jobs of a partition therefore come from one
// claim, in claim order, and no new job can overtake one that is being released or retried. Jobs
// without a key never wait.
//
// Not thread safe.
template <class Job> // Job must provide partition_key()
class PartitionQueues {
public:
    using JobHandle = std::shared_ptr<Job>;
    using Jobs = std::list<JobHandle>;

    // Adds a claimed job. Returns false if it must wait for an earlier job with the same key.
    [[nodiscard]] bool add(const JobHandle& job) {
        const auto& key = job->partition_key();
        if (!key) return true;
        Partition& partition = partitions_[*key];
        if (++partition.in_flight == 1) {
            partition.first = job.get();
            return true;
        }
        partition.waiting.push_back(job);
        ++waiting_;
        return false;
    }

    // Adds a job without queueing it, because it runs with its batch regardless of keys.
    void add_unordered(const Job& job) {
        if (job.partition_key()) ++partitions_[*job.partition_key()].in_flight;
    }

    // Call when a job is no longer ready or running. Returns the next job of its key, or null. If
    // the job `returns` to its position in the queue, no later job of its key may start.
    [[nodiscard]] JobHandle advance(const Job& job, bool returns) {
        Partition* const partition = partition_of(job);
        if (partition == nullptr || partition->first != &job) return nullptr;
        partition->first = nullptr;
        if (returns || partition->waiting.empty()) return nullptr;
        auto next = std::move(partition->waiting.front());
        partition->waiting.pop_front();
        --waiting_;
        partition->first = next.get();
        return next;
    }

    // Call when a job has been settled or released. If it kept its position in the queue, returns
    // the jobs that waited behind it; the caller must release them too.
    [[nodiscard]] Jobs remove(const Job& job) noexcept {
        Jobs following;
        Partition* const partition = partition_of(job);
        if (partition == nullptr) return following;
        --partition->in_flight;
        if (partition->first == nullptr && partition->in_flight == partition->waiting.size())
            take(*partition, following);
        if (partition->in_flight == 0) partitions_.erase(*job.partition_key());
        return following;
    }

    [[nodiscard]] std::size_t waiting() const noexcept { return waiting_; }
    // Removes and returns the waiting jobs of all keys.
    [[nodiscard]] Jobs take_waiting() {
        Jobs jobs;
        for (auto& [key, partition] : partitions_) take(partition, jobs);
        return jobs;
    }

    [[nodiscard]] bool has_key_of(const Job& job) const {
        return job.partition_key() && partitions_.contains(*job.partition_key());
    }
    [[nodiscard]] bool empty() const noexcept { return partitions_.empty(); }
    [[nodiscard]] std::vector<Id> keys() const {
        std::vector<Id> keys;
        keys.reserve(partitions_.size());
        for (const auto& [key, partition] : partitions_) keys.emplace_back(key);
        return keys;
    }

private:
    struct Partition {
        const Job* first = nullptr; // the job that is ready or running
        Jobs waiting;
        std::size_t in_flight = 0; // includes jobs that are waiting, settling or being released
    };

    [[nodiscard]] Partition* partition_of(const Job& job) {
        if (!job.partition_key()) return nullptr;
        const auto found = partitions_.find(*job.partition_key());
        return found == partitions_.end() ? nullptr : &found->second;
    }

    void take(Partition& partition, Jobs& jobs) noexcept {
        waiting_ -= partition.waiting.size();
        jobs.splice(jobs.end(), partition.waiting);
    }

    std::unordered_map<std::string, Partition> partitions_;
    std::size_t waiting_ = 0;
};

} // namespace rowq::detail::consume
