// Spreads a subscription's claims over the shards of its table.
#pragma once

#include "engine/claim/claims.hpp"
#include "foundation/runtime/service.hpp"

#include <deque>
#include <map>
#include <mutex>
#include <set>

namespace rowq::detail::admission {

// The shards that are known to have due jobs take turns. A shard leaves when it runs out of jobs or
// fails, and joins again when a search finds a job in it. Uses no I/O and no clock. Not thread safe.
class ShardRotation {
public:
    using Time = runtime::Time;

    [[nodiscard]] bool empty() const noexcept { return turns_.empty(); }
    [[nodiscard]] Shard next() const { return turns_.front(); }
    [[nodiscard]] bool has_any(std::span<const Shard> shards) const;
    // Ends the turn of next(). The shard gets another one later if it `has_more` jobs.
    void finish_turn(bool has_more);
    // Ends the turn of next(), and sets the shard aside for a time that doubles with each failure.
    void fail_turn(Time now);

    // Those of `shards` that are neither in the rotation nor set aside.
    [[nodiscard]] std::vector<Shard> searchable(std::vector<Shard> shards, Time now) const;
    // The shards whose last turn has failed.
    [[nodiscard]] std::vector<Shard> failed() const;
    void add(std::span<const Shard> shards); // they may repeat
    void remove(std::span<const Shard> shards);

private:
    struct Failure {
        int count = 0;
        Time until = {};
    };

    std::deque<Shard> turns_;
    std::map<Shard, Failure> failures_;
};

// Decides whether a worker on one data node takes the jobs of another, which costs both nodes more. It
// does so while its own node has none, or if the other node's first due job stays there. That shows that
// the node has no worker for it, whatever the cause. Uses no I/O and no clock.
class Takeover {
public:
    using Time = ShardRotation::Time;

    static constexpr std::chrono::seconds patience{3}; // for the first job to be claimed
    static constexpr std::chrono::seconds duration{
        15}; // until the node's workers get another chance

    [[nodiscard]] bool is_active(Time now) const noexcept { return now < until_; }
    void observe(const std::optional<Id>& first_job, Time now);

private:
    std::optional<Id> first_job_;
    Time first_seen_at_{};
    Time until_{};
};

// No statement spans two nodes, so a node or a shard that fails holds up only its own jobs. Thread safe.
class ShardClaims {
public:
    using Claim = std::function<claim::ClaimResult(const claim::ClaimRequest&)>;

    ShardClaims(
        const claim::Queue& queue, const runtime::Runtime& runtime, claim::ErrorCallback report);

    // Calls `claim_in_shard` for shards with due jobs in turn. The result is empty only after a
    // complete search, because the subscription then idles. Throws only if no shard works.
    [[nodiscard]] claim::ClaimResult claim(
        claim::ClaimRequest request, const Claim& claim_in_shard);
    // Searches without claiming. A shard that is out of reach counts as having jobs.
    [[nodiscard]] bool has_due_jobs(const claim::Filter& filter);

private:
    using Time = ShardRotation::Time;
    using Node = query::ShardMap::Node;

    struct Visit {
        Time searched_at = {}; // the last search that was complete
        Time found_jobs_at = {};
        bool was_full = false; // the last search may have missed shards
        Takeover takeover = {};
        bool is_reported = false; // its current failure
    };

    bool search(const claim::Filter& filter, const std::set<Shard>& exhausted);
    bool search_node(const Node& node, std::vector<Shard> shards, const claim::Filter& filter);
    [[nodiscard]] bool concerns_whole_table(const Error& error, Shard shard) const;
    void fail_turn(const Error& error);
    [[nodiscard]] bool check_failures();

    const claim::Queue& queue_;
    const claim::ErrorCallback report_;
    std::mutex mutex_; // guards what follows, and is held throughout a claim
    ShardRotation rotation_;
    std::map<std::string, Visit> visits_; // by node
    std::optional<Error> last_error_;
    runtime::Service probing_;
};

} // namespace rowq::detail::admission
