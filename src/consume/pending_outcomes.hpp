// Outcomes that a failover or deadlock rolled back, kept until their jobs are claimed again.
#pragma once

#include "query/bind.hpp"

#include <rowq/detail/delivery_state.hpp>
#include <rowq/outcome.hpp>

#include <atomic>
#include <cstddef>
#include <map>
#include <mutex>
#include <optional>

namespace rowq::detail::consume {

// A hash of the job's data. With asynchronous replication, the new primary may have given the id
// to a different job.
[[nodiscard]] std::size_t fingerprint_of(const Content& content);

// Locks do not survive a failover, so a settlement cannot simply be sent again. The job is claimed
// as usual, and the stored outcome, if any, replaces the call of its handler. Thread safe.
class PendingOutcomes {
public:
    struct Entry {
        std::size_t fingerprint = 0;
        int attempt = 0;
        std::optional<Outcome> outcome; // empty: the handler must repeat this attempt
        std::shared_ptr<const query::Failure> failure = {};
    };

    void add(const Id& id, const Entry& entry);

    // Removes the job's entry, and returns it if the fingerprint matches.
    [[nodiscard]] std::optional<Entry> take(const Id& id, std::size_t fingerprint);

    void clear();
    [[nodiscard]] bool empty() const noexcept { return empty_; }

private:
    std::mutex mutex_;
    std::map<Id, Entry> entries_;
    std::atomic<bool> empty_{true};
};

} // namespace rowq::detail::consume
