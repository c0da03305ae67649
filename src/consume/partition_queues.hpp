// Rows in hand by partition key, one of each ready or in work, the others in line: pure.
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

// A claim leaves out the keys that are in hand, so that all rows of a line come from one claim, in its order, and none enters behind a row that is on
// its way back. Rows without a key go past all lines.
// Not thread safe: the caller locks.
template <class Row> // has partition_key()
class PartitionQueues {
public:
    using RowPtr = std::shared_ptr<Row>;
    using Rows = std::list<RowPtr>;

    // A row was claimed. False: it waits in line.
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

    // It was claimed with others that it runs with, whatever their keys.
    void join(const Row& row) {
        if (row.partition_key()) ++partitions_[*row.partition_key()].in_flight;
    }

    // It is no longer ready or in work. Returns the next of its key, if that may start now: not past a row that returns to its place.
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

    // It is settled, or back. Returns those that waited behind a row that went back to its place, to follow it there.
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
    [[nodiscard]] Rows take_waiting() { // all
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
        const Row* first = nullptr; // ready or in work
        Rows waiting;
        std::size_t in_flight = 0; // those on their way back included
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
