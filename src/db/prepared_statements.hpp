// A connection's LRU cache of prepared statements, keyed by SQL text.
#pragma once

#include "db/call.hpp"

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
    static constexpr std::size_t most = Capacity;

    // Statements found or added after this call are not evicted until the next begin_run().
    void begin_run() noexcept { ++run_; }

    // Returns null if the query is not cached.
    [[nodiscard]] Statement* find(const Query& query) {
        const auto place = kept_.find(query);
        if (place == kept_.end()) return nullptr;
        place->second.last_run = run_;
        return &place->second.statement;
    }

    Statement& add(const Query& query, Statement statement) {
        return kept_.insert_or_assign(query, Kept{std::move(statement), run_})
            .first->second.statement;
    }

    // Evicts and returns the least recently used statements, to make room for `count` new ones.
    [[nodiscard]] std::vector<Statement> make_room(std::size_t count) {
        std::vector<Statement> gone;
        while (!kept_.empty() && kept_.size() + count > most) {
            const auto oldest = std::ranges::min_element(
                kept_, {}, [](const auto& each) { return each.second.last_run; });
            if (oldest->second.last_run == run_) break;
            gone.push_back(std::move(oldest->second.statement));
            kept_.erase(oldest);
        }
        return gone;
    }

    void clear() noexcept { kept_.clear(); }

private:
    struct Kept {
        Statement statement;
        std::uint64_t last_run = 0;
    };
    struct Hash {
        std::size_t operator()(const Query& query) const noexcept { return query.hash(); }
    };

    std::unordered_map<Query, Kept, Hash> kept_;
    std::uint64_t run_ = 0;
};

} // namespace rowq::detail::db
