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
template <class Row> // Row must provide partition_key()
class PartitionQueues {
public:
    using RowPtr = std::shared_ptr<Row>;
    using Rows = std::list<RowPtr>;

    // Adds a claimed job. Returns false if it must wait for an earlier job with the same key.
    [[nodiscard]] bool enter(const RowPtr& row) {
        const auto& key = row->partition_key();
        if (!key) return true;
        Partition& partition = partitions_[*key];
        if (++partition.in_flight == 1) {
            partition.first = row.get();
            return true;
        }
        partition.waiting.push_back(row);
        ++waiting_;
        return false;
    }

    // Adds a job without queueing it, because it runs with its batch regardless of keys.
    void join(const Row& row) {
        if (row.partition_key()) ++partitions_[*row.partition_key()].in_flight;
    }

    // Call when a job is no longer ready or running. Returns the next job of its key, or null. If
    // the job `returns` to its position in the queue, no later job of its key may start.
    [[nodiscard]] RowPtr leave(const Row& row, bool returns) {
        Partition* const partition = partition_of(row);
        if (partition == nullptr || partition->first != &row) return nullptr;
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
    [[nodiscard]] Rows gone(const Row& row) noexcept {
        Rows following;
        Partition* const partition = partition_of(row);
        if (partition == nullptr) return following;
        --partition->in_flight;
        if (partition->first == nullptr && partition->in_flight == partition->waiting.size())
            take(*partition, following);
        if (partition->in_flight == 0) partitions_.erase(*row.partition_key());
        return following;
    }

    [[nodiscard]] std::size_t waiting() const noexcept { return waiting_; }
    // Removes and returns the waiting jobs of all keys.
    [[nodiscard]] Rows take_waiting() {
        Rows rows;
        for (auto& [key, partition] : partitions_) take(partition, rows);
        return rows;
    }

    [[nodiscard]] bool has_key_of(const Row& row) const {
        return row.partition_key() && partitions_.contains(*row.partition_key());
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
        const Row* first = nullptr; // the job that is ready or running
        Rows waiting;
        std::size_t in_flight = 0; // includes jobs that are waiting, settling or being released
    };

    [[nodiscard]] Partition* partition_of(const Row& row) {
        if (!row.partition_key()) return nullptr;
        const auto place = partitions_.find(*row.partition_key());
        return place == partitions_.end() ? nullptr : &place->second;
    }

    void take(Partition& partition, Rows& rows) noexcept {
        waiting_ -= partition.waiting.size();
        rows.splice(rows.end(), partition.waiting);
    }

    std::unordered_map<std::string, Partition> partitions_;
    std::size_t waiting_ = 0;
};

} // namespace rowq::detail::consume
