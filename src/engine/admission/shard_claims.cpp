#include "engine/admission/shard_claims.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace rowq::detail::admission {

using namespace std::chrono_literals;

namespace {

constexpr std::size_t jobs_per_shard_search = 100;
// How long busy shards can keep a job in another shard from being found.
constexpr auto shard_search_interval = 500ms;
// How often a worker on a data node that has no jobs may search another node that has had none either.
constexpr auto foreign_search_interval = 500ms;

} // namespace

bool ShardRotation::has_any(std::span<const Shard> shards) const {
    return std::ranges::find_first_of(turns_, shards) != turns_.end();
}

void ShardRotation::finish_turn(bool has_more) {
    const Shard shard = next();
    turns_.pop_front();
    failures_.erase(shard);
    if (has_more) turns_.push_back(shard);
}

void ShardRotation::fail_turn(Time now) {
    auto& failure = failures_[next()];
    failure.until = now + Backoff{500ms, 8s}.delay(++failure.count);
    turns_.pop_front();
}

std::vector<Shard> ShardRotation::searchable(std::vector<Shard> shards, Time now) const {
    std::erase_if(shards, [&](Shard shard) {
        const auto failure = failures_.find(shard);
        return has_any({&shard, 1}) || (failure != failures_.end() && now < failure->second.until);
    });
    return shards;
}

std::vector<Shard> ShardRotation::failed() const {
    std::vector<Shard> shards;
    for (const auto& [shard, failure] : failures_) shards.push_back(shard);
    return shards;
}

void ShardRotation::add(std::span<const Shard> shards) {
    for (const Shard shard : shards) {
        if (!has_any({&shard, 1})) turns_.push_back(shard);
    }
}

void ShardRotation::remove(std::span<const Shard> shards) {
    for (const Shard shard : shards) std::erase(turns_, shard);
}

void Takeover::observe(const std::optional<Id>& first_job, Time now) {
    if (is_active(now)) return;
    if (!first_job || first_job != first_job_) first_seen_at_ = now;
    first_job_ = first_job;
    if (now - first_seen_at_ >= patience) until_ = now + duration;
}

ShardClaims::ShardClaims(
    const claim::Queue& queue, const runtime::Runtime& runtime, claim::ErrorCallback report)
    : queue_(queue), report_(std::move(report)), probing_(runtime, [this](Time now) {
          queue_.shards->probe_failed_nodes();
          return now + 100ms;
      }) {
    probing_.start();
}

claim::ClaimResult ShardClaims::claim(claim::ClaimRequest request, const Claim& claim_in_shard) {
    const std::lock_guard lock(mutex_);
    claim::ClaimResult all;
    std::set<Shard> exhausted;
    bool searched_all = false;
    while (all.rows.empty() && !searched_all && !request.stop.stop_requested()) {
        searched_all = search(request.filter, exhausted);
        while (!rotation_.empty() && request.limit > 0 && !request.stop.stop_requested()) try {
                request.filter.shard = rotation_.next();
                exhausted.insert(request.filter.shard);
                auto claimed = claim_in_shard(request);
                request.limit -= claimed.rows.size();
                all.blocked |= claimed.blocked;
                for (auto& job : claimed.rows) all.rows.push_back(std::move(job));
                rotation_.finish_turn(claimed.full && !claimed.rows.empty());
            } catch (const Error& error) {
                if (!concerns_whole_table(error, rotation_.next())) {
                    fail_turn(error);
                } else {
                    rotation_.finish_turn(true);
                    if (all.rows.empty()) throw;
                }
                if (!all.rows.empty()) break; // they must not wait for more failures
            }
    }
    all.full = !searched_all || !rotation_.empty();
    // The queue is not known to be empty, so the subscription must not inspect it, or end a drain.
    if (all.rows.empty() && check_failures()) all.rescan_at = queue_.timeline.now() + 1s;
    return all;
}

bool ShardClaims::has_due_jobs(const claim::Filter& filter) {
    const std::lock_guard lock(mutex_);
    // The search starts afresh, but the turns must keep their order.
    ShardRotation turns = rotation_;
    rotation_.remove(all_shards);
    for (auto& [name, visit] : visits_) visit.searched_at = {};
    search(filter, {});
    if (rotation_.empty()) return check_failures();
    if (!turns.empty()) rotation_ = std::move(turns);
    return true;
}

// Returns whether another search would add no shard. The local node comes first.
bool ShardClaims::search(const claim::Filter& filter, const std::set<Shard>& exhausted) {
    const auto nodes = queue_.shards->nodes();
    const bool was_empty = rotation_.empty();
    auto retries = rotation_.searchable(rotation_.failed(), queue_.timeline.now());
    std::erase_if(retries, [&](Shard shard) { return exhausted.contains(shard); });
    auto omitted = exhausted; // a failed shard would fail the search of its whole node
    for (const Shard shard : rotation_.failed()) omitted.insert(shard);

    bool complete = was_empty;
    for (const auto& node : nodes) {
        auto& visit = visits_[node.name];
        if (!std::exchange(visit.is_reported, bool(node.failure)) && node.failure && report_)
            report_(queue_.located(*node.failure));
        const Time now = queue_.timeline.now();
        const bool is_foreign = nodes.front().is_local && !node.is_local;
        const auto is_left_alone = [&] {
            return is_foreign && rotation_.has_any(nodes.front().shards) &&
                   !visit.takeover.is_active(now);
        };
        if (is_left_alone() || node.failure) rotation_.remove(node.shards);
        // Otherwise a job that a limit or its key has held back would wait for the next poll.
        const bool is_quiet = now >= visit.found_jobs_at + Takeover::patience;
        const auto interval = is_left_alone()          ? Takeover::patience
                              : is_foreign && is_quiet ? foreign_search_interval
                              : was_empty              ? 0ms
                                                       : shard_search_interval;
        if (node.failure || now < visit.searched_at + interval) continue;

        auto shards = rotation_.searchable(node.shards, now);
        std::erase_if(shards, [&](Shard shard) { return omitted.contains(shard); });
        const bool found_all = shards.empty() || search_node(node, std::move(shards), filter);
        if (is_left_alone()) rotation_.remove(node.shards);
        if (found_all || is_left_alone())
            visit.searched_at = queue_.timeline.now();
        else
            complete = false;
    }
    rotation_.add(retries);
    return complete;
}

// Returns whether it has found all of `shards` that have due jobs.
bool ShardClaims::search_node(
    const Node& node, std::vector<Shard> shards, const claim::Filter& filter) try {
    const auto& statement = queue_.plan.due_shards.value();
    auto inputs = queue_.inputs(filter);
    inputs.ids = query::shard_list(shards);
    inputs.limit = jobs_per_shard_search;
    std::vector<query::ClaimedRow> jobs;
    const std::array calls{query::bind(statement, inputs)};
    auto found =
        queue_.gate->run([&] { return queue_.read(shards.front(), claim::claim_limits, calls); });
    query::append_claimed(jobs, statement, std::move(found.front()));
    for (const auto& job : jobs) rotation_.add({&job.content.shard, 1});
    auto& visit = visits_[node.name];
    if (!jobs.empty()) visit.found_jobs_at = queue_.timeline.now();
    visit.takeover.observe(
        jobs.empty() ? std::nullopt : std::optional(jobs.front().content.id),
        queue_.timeline.now());
    // Two full searches in a row show a wide backlog. A claim in each shard then costs less than
    // more searches, which may each find only one.
    const bool is_full = jobs.size() == jobs_per_shard_search;
    if (is_full && visit.was_full) rotation_.add(shards);
    visit.was_full = is_full && !visit.was_full;
    return !visit.was_full;
} catch (const Error& error) {
    if (concerns_whole_table(error, shards.front())) throw;
    if (!error.connection_lost()) rotation_.add(shards); // their claims show which of them fails
    return true;
}

// Whether the error says nothing about the shard or its node.
bool ShardClaims::concerns_whole_table(const Error& error, Shard shard) const {
    if (error.connection_lost()) return !queue_.shards->is_down(shard);
    return error.code() != ErrorCode::database || queue_.gate->locked();
}

// The shard map keeps track of lost nodes.
void ShardClaims::fail_turn(const Error& error) {
    if (error.connection_lost()) return rotation_.finish_turn(false);
    const Shard shard = rotation_.next();
    const auto text =
        fmt::format("shard {} is set aside until its claims succeed: {}", shard, error.text());
    if (std::ranges::count(rotation_.failed(), shard) == 0 && report_)
        report_(queue_.located(Error(error.code(), text, error.details())));
    last_error_ = error;
    rotation_.fail_turn(queue_.timeline.now());
}

// Returns whether any shard is out of reach, and throws if all are.
bool ShardClaims::check_failures() {
    const auto failed = rotation_.failed();
    std::set<Shard> unreachable(failed.begin(), failed.end());
    for (const auto& node : queue_.shards->nodes()) {
        if (!node.failure) continue;
        unreachable.insert(node.shards.begin(), node.shards.end());
        last_error_ = node.failure;
    }
    if (unreachable.size() == all_shards.size()) throw Error(last_error_.value());
    return !unreachable.empty();
}

} // namespace rowq::detail::admission
