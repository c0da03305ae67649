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
        Line& line = lines_[*key];
        if (++line.in_hand == 1) {
            line.first = row.get();
            return true;
        }
        line.waiting.push_back(row);
        ++waiting_;
        return false;
    }

    // It was claimed with others that it runs with, whatever their keys.
    void join(const Row& row) {
        if (row.partition_key()) ++lines_[*row.partition_key()].in_hand;
    }

    // It is no longer ready or in work. Returns the next of its key, if that may start now: not past a row that returns to its place.
    [[nodiscard]] RowPtr leave(const Row& row, bool returns) {
        Line* const line = line_of(row);
        if (line == nullptr || line->first != &row) return nullptr;
        line->first = nullptr;
        if (returns || line->waiting.empty()) return nullptr;
        auto next = std::move(line->waiting.front());
        line->waiting.pop_front();
        --waiting_;
        line->first = next.get();
        return next;
    }

    // It is settled, or back. Returns those that waited behind a row that went back to its place, to follow it there.
    [[nodiscard]] Rows gone(const Row& row) noexcept {
        Rows following;
        Line* const line = line_of(row);
        if (line == nullptr) return following;
        --line->in_hand;
        if (line->first == nullptr && line->in_hand == line->waiting.size()) take(*line, following);
        if (line->in_hand == 0) lines_.erase(*row.partition_key());
        return following;
    }

    [[nodiscard]] std::size_t waiting() const noexcept { return waiting_; }
    [[nodiscard]] Rows take_waiting() { // all
        Rows rows;
        for (auto& [key, line] : lines_) take(line, rows);
        return rows;
    }

    [[nodiscard]] bool has_key_of(const Row& row) const {
        return row.partition_key() && lines_.contains(*row.partition_key());
    }
    [[nodiscard]] bool empty() const noexcept { return lines_.empty(); }
    [[nodiscard]] std::vector<Id> keys() const {
        std::vector<Id> keys;
        keys.reserve(lines_.size());
        for (const auto& [key, line] : lines_) keys.emplace_back(key);
        return keys;
    }

private:
    struct Line {
        const Row* first = nullptr; // ready or in work
        Rows waiting;
        std::size_t in_hand = 0; // those on their way back included
    };

    [[nodiscard]] Line* line_of(const Row& row) {
        if (!row.partition_key()) return nullptr;
        const auto place = lines_.find(*row.partition_key());
        return place == lines_.end() ? nullptr : &place->second;
    }

    void take(Line& line, Rows& rows) noexcept {
        waiting_ -= line.waiting.size();
        rows.splice(rows.end(), line.waiting);
    }

    std::unordered_map<std::string, Line> lines_;
    std::size_t waiting_ = 0;
};

} // namespace rowq::detail::consume
