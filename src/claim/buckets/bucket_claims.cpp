#include "claim/buckets/bucket_claims.hpp"

#include "claim/buckets/bucket_rotation.hpp"
#include "claim/forwarding_claims.hpp"

#include <array>
#include <mutex>
#include <set>
#include <utility>
#include <vector>

namespace rowq::detail::claim {

namespace {

constexpr std::size_t jobs_per_bucket_search = 100;
constexpr db::Limits bucket_search_limits{.lock = std::chrono::milliseconds(250), .spare = true};

class BucketClaims final : public ForwardingClaims {
public:
    BucketClaims(const Queue& queue, std::unique_ptr<Claims> strategy)
        : ForwardingClaims(std::move(strategy)), queue_(queue) {}

    ClaimResult claim(const ClaimRequest& request) override;

private:
    using Time = BucketRotation::Time;

    // The state of one call of claim().
    struct Visit {
        const ClaimRequest& request;
        ClaimResult claimed = {};
        std::set<Bucket> exhausted = {}; // the buckets that have no more jobs for this claim
        bool searched_all = false;       // every bucket with due jobs has been found
        bool found_suspect = false;
    };

    void search(Visit& visit);
    void take_turns(Visit& visit);
    void take_turn(Visit& visit);

    const Queue& queue_;
    std::mutex mutex_; // guards rotation_ and Queue::current_bucket; held throughout a claim
    BucketRotation rotation_;
};

// A claim may come back empty only after a complete search, because the subscription then idles.
ClaimResult BucketClaims::claim(const ClaimRequest& request) {
    const std::lock_guard lock(mutex_);
    Visit visit{request};
    while (visit.claimed.rows.empty() && !visit.searched_all && !request.stop.stop_requested()) {
        if (rotation_.wants_search(Time::clock::now())) search(visit);
        take_turns(visit);
    }
    visit.claimed.full = !visit.searched_all || !rotation_.empty();
    return std::move(visit.claimed);
}

void BucketClaims::search(Visit& visit) {
    std::vector<Id> others;
    for (const Bucket bucket : rotation_.others(visit.exhausted))
        others.emplace_back(std::int64_t{bucket});
    std::vector<Bucket> found;
    if (!others.empty()) {
        const auto& statement = queue_.plan.due_buckets.value();
        auto inputs = queue_.inputs();
        inputs.ids = queue_.dialect.list_of(others);
        inputs.limit = jobs_per_bucket_search;
        const std::array calls{query::bind(statement, inputs)};
        auto results =
            queue_.gate->run([&] { return queue_.database.read(calls, bucket_search_limits); });
        for (std::size_t i = 0; i < results.front().rows(); ++i)
            found.push_back(read_claimed(statement, results.front(), i).content.bucket);
    }
    visit.searched_all = found.size() < jobs_per_bucket_search;
    rotation_.add(found, visit.searched_all, Time::clock::now());
}

void BucketClaims::take_turns(Visit& visit) try {
    while (!rotation_.empty() && visit.claimed.rows.size() < visit.request.limit &&
           !visit.found_suspect && !visit.request.stop.stop_requested())
        take_turn(visit);
} catch (const Error&) {
    rotation_.finish_turn(false); // or a bucket whose claims always fail would keep its turn
    visit.searched_all = false;
    // Keep the jobs claimed so far. A later claim reports the error if it persists.
    if (visit.claimed.rows.empty()) throw;
}

// A bucket whose jobs include a poison suspect keeps its turn. The suspect is released, and the
// isolated claim that follows must find it again.
void BucketClaims::take_turn(Visit& visit) {
    const Bucket bucket = rotation_.next();
    *queue_.current_bucket = bucket;
    ClaimRequest rest = visit.request;
    rest.limit -= visit.claimed.rows.size();
    auto claimed = inner().claim(rest);
    const bool has_more = claimed.full && !claimed.rows.empty();
    visit.claimed.blocked |= claimed.blocked;
    for (auto& job : claimed.rows) {
        visit.found_suspect |= job->content.attempt_uncounted;
        visit.claimed.rows.push_back(std::move(job));
    }
    if (visit.found_suspect) return;
    rotation_.finish_turn(has_more);
    if (!has_more) visit.exhausted.insert(bucket);
}

} // namespace

std::unique_ptr<Claims> bucket_claims(const Queue& queue, std::unique_ptr<Claims> strategy) {
    return std::make_unique<BucketClaims>(queue, std::move(strategy));
}

} // namespace rowq::detail::claim
