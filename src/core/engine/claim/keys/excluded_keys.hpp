// The partition keys whose jobs a subscription must not claim for now.
#pragma once

#include "core/foundation/runtime/timeline.hpp"
#include "core/storage/sql/collation.hpp"

#include <array>
#include <atomic>
#include <map>
#include <mutex>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace rowq::detail::claim {

// There may be very many, so no call but names() and clear() takes longer with their number. Thread safe.
class ExcludedKeys {
public:
    using Time = runtime::Time;

    enum class Reason : std::uint8_t {
        pause, // the jobs must not start, even if they have been claimed
        gate,  // a claim would be in vain
    };

    void set_collation(sql::Collation collation); // call before set()
    // Replaces the end of the key's exclusion for this reason. A time in the past ends it.
    void set(Reason reason, const std::string& key, Time until);
    void clear(Reason reason);

    [[nodiscard]] bool contains(const std::string& key, Time now) const;
    [[nodiscard]] bool contains(Reason reason, const std::string& key, Time now) const;
    // These count an exclusion until take_ended() has returned it.
    [[nodiscard]] std::size_t size() const noexcept { return size_; }
    [[nodiscard]] std::vector<std::string> names() const;
    [[nodiscard]] Time next_end() const; // `never` if none has an end

    // Forgets the keys that are no longer excluded, and returns them.
    [[nodiscard]] std::vector<std::string> take_ended(Time now);

private:
    using Ends = std::array<Time, 2>; // by Reason
    struct Entry {
        std::string spelling; // as it was first given
        Ends ends = {};
    };

    void change(Reason reason, const std::string& key, Ends& ends, Time until);

    mutable std::mutex mutex_;
    sql::Collation collation_;
    std::map<std::string, Entry> keys_; // by their folded names
    std::set<std::pair<Time, std::string>> by_end_;
    std::atomic<std::size_t> size_ = 0;
};

} // namespace rowq::detail::claim
