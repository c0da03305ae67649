// Finds the partition keys that have got new jobs, whoever has inserted them.
#pragma once

#include "core/engine/claim/keys/unseen_ids.hpp"
#include "core/engine/claim/queue.hpp"

#include <functional>

namespace rowq::detail::claim {

// Follows the table by its ids, which the database must generate in ascending order. The methods throw Error, and
// miss no job by that. Not thread safe.
class NewJobs {
public:
    using Visit = std::function<void(const Value& key)>;

    // `queue` must have a key survey, and outlive this object.
    explicit NewJobs(const Queue& queue) noexcept : queue_(queue) {}

    // From now on, only the jobs that commit later are new.
    [[nodiscard]] bool start(); // false if the ids of this table cannot be followed
    // Calls `visit` with the key of each new job of the queue that has one.
    void read(const Visit& visit);

private:
    [[nodiscard]] db::Call range_call(const UnseenIds::Range& range) const;

    const Queue& queue_;
    UnseenIds unseen_;
};

} // namespace rowq::detail::claim
