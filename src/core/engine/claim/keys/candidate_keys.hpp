// What a process remembers about the partition keys of a queue, so that its claims need not look at all of them.
#pragma once

#include <rowq/value.hpp>

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

namespace rowq::detail::claim {

// A key is a *candidate* from the event that may have made one of its jobs claimable, until a reading of its state
// shows that it has none or waits. A key that waits for a time keeps only a timer, and one that waits for an
// operator is forgotten.
//
// Does no I/O. Not thread safe.
class CandidateKeys {
public:
    // Tells whether a reading has begun before an event.
    using Stamp = std::uint64_t;

    static constexpr std::size_t max_timers = 200'000;

    // Later stamps are higher than `stamp`.
    explicit CandidateKeys(Stamp stamp = 0) noexcept : stamp_(stamp) {}

    void add(const Id& key) { keys_[key] = ++stamp_; }
    void add_at(Timestamp time, const Id& key);
    // Adds the keys whose time has come. Returns false, once, if that has come for a timer without room.
    [[nodiscard]] bool add_due(Timestamp now);

    [[nodiscard]] Stamp stamp() const noexcept { return stamp_; }
    // The key stays if it has been added again since `read_at`, because the reading may have missed that event.
    void remove(const Id& key, Stamp read_at);

    [[nodiscard]] std::size_t size() const noexcept { return keys_.size(); }

    // The keys above `after` and up to `last`. An empty bound leaves that end open.
    struct Range {
        std::optional<Id> after = {}, last = {};
    };
    // Returns the first `count` keys of the range. Removes those on the way for which `is_excluded` holds.
    [[nodiscard]] std::vector<Id> first_of(
        const Range& range, std::size_t count, const std::function<bool(const Id&)>& is_excluded);

private:
    std::map<Id, Stamp> keys_;
    Stamp stamp_;
    std::set<std::pair<Timestamp, Id>> timers_;
    Timestamp first_dropped_timer_ = Timestamp::max();
};

} // namespace rowq::detail::claim
