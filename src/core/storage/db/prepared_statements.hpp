// A connection's LRU cache of prepared statements, keyed by SQL text.
#pragma once

#include "core/storage/db/query.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <unordered_map>
#include <utility>
#include <vector>

namespace rowq::detail::db {

// `Statement` is the driver's handle for a prepared statement. The default capacity exceeds what a
// broker with many subscriptions needs. Not thread safe.
template <class Statement, std::size_t Capacity = 500>
class PreparedStatements {
public:
    static constexpr std::size_t capacity = Capacity;

    // Statements found or added after this call are not evicted until the next begin_run().
    void begin_run() noexcept { ++run_; }

    // Returns null if the query is not cached.
    [[nodiscard]] Statement* find(const Query& query) {
        const auto found = entries_.find(query);
        if (found == entries_.end()) return nullptr;
        found->second.last_run = run_;
        return &found->second.statement;
    }

    Statement& add(const Query& query, Statement statement) {
        return entries_.insert_or_assign(query, Entry{std::move(statement), run_})
            .first->second.statement;
    }

    // Evicts and returns the least recently used statements, to make room for `count` new ones.
    [[nodiscard]] std::vector<Statement> make_room(std::size_t count) {
        std::vector<Statement> evicted;
        while (!entries_.empty() && entries_.size() + count > capacity) {
            const auto oldest = std::ranges::min_element(
                entries_, {}, [](const auto& each) { return each.second.last_run; });
            if (oldest->second.last_run == run_) break;
            evicted.push_back(std::move(oldest->second.statement));
            entries_.erase(oldest);
        }
        return evicted;
    }

    void clear() noexcept { entries_.clear(); }

private:
    struct Entry {
        Statement statement;
        std::uint64_t last_run = 0;
    };
    struct Hash {
        std::size_t operator()(const Query& query) const noexcept { return query.hash(); }
    };

    std::unordered_map<Query, Entry, Hash> entries_;
    std::uint64_t run_ = 0;
};

} // namespace rowq::detail::db
