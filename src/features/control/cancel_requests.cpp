#include "features/control/cancel_requests.hpp"

#include "features/control/job_canceller.hpp"

#include <algorithm>
#include <utility>

namespace rowq::detail::control {

std::shared_ptr<const SharedState> CancelRequests::tables() const {
    const std::lock_guard lock(mutex_);
    return tables_;
}

void CancelRequests::set_tables(std::shared_ptr<const SharedState> tables) {
    const std::lock_guard lock(mutex_);
    tables_ = std::move(tables);
    has_tables_ = tables_ != nullptr;
}

// `read_at_` comes last, because readers that see it rely on the rest.
void CancelRequests::store(std::vector<CancelRequest> requests, Time began) {
    std::ranges::sort(requests, {}, &CancelRequest::job);
    const std::lock_guard lock(mutex_);
    if (began < read_at_.load()) return;
    requests_ = std::make_shared<const std::vector<CancelRequest>>(std::move(requests));
    any_ = !requests_->empty();
    read_at_ = began;
}

// Callers share a failure too, or each would wait for a timeout in turn.
void CancelRequests::refresh(Time since) {
    if (!has_tables_ || read_at_.load() >= since) return;
    const std::lock_guard lock(read_mutex_);
    const auto from = tables();
    if (!from || read_at_.load() >= since) return;
    if (failure_ && failure_began_ >= since) throw Error(*failure_);
    const Time began = from->timeline().now();
    try {
        store(from->requests(), began);
    } catch (const Error& error) {
        if (is_unavailable(error)) return; // the poll reports that
        failure_ = error;
        failure_began_ = began;
        throw;
    }
}

CancelRequests::List CancelRequests::known() const {
    const std::lock_guard lock(mutex_);
    return requests_;
}

std::vector<CancelRequest> CancelRequests::naming(const Id& job) const {
    if (!any_) return {};
    const auto all = known();
    const auto id = rowq::to_string(job);
    return {
        std::ranges::lower_bound(*all, id, {}, &CancelRequest::job),
        std::ranges::upper_bound(*all, id, {}, &CancelRequest::job)};
}

namespace {

using consume::Job;

// If the row shows an earlier delivery, its holder may have let go or crashed without having seen
// a request, so only a reading after the claim will do. The jobs of one claim share it.
Job::Time oldest_valid_reading(const Job& job, Job::Time now) {
    const bool was_held = job.attempt() > 1 || job.content.lease_expired;
    const auto recently = now - max_request_age;
    return was_held ? std::max(job.claimed_at(), recently) : recently;
}

class SubscriptionCancels final : public consume::Cancels {
public:
    SubscriptionCancels(const consume::Consumer& consumer, std::shared_ptr<CancelRequests> requests)
        : config_(consumer.config()), queue_(consumer.queue()), requests_(std::move(requests)) {}

    bool can_read() const override { return requests_->tables() != nullptr; }
    bool names(const Job& job) const override { return !requests_->naming(job.id()).empty(); }
    bool is_stale_for(const Job& job) const override {
        return requests_->read_at() < oldest_valid_reading(job, queue_.timeline.now());
    }
    void refresh_for(const Job& job) override {
        requests_->refresh(oldest_valid_reading(job, queue_.timeline.now()));
    }

    // The claim keeps the row from being replaced between the look at it and the settlement. A request
    // to delete the job takes precedence, since it would also apply after the others.
    std::optional<Cancel> find(const Job& job, runtime::Time since) override {
        using Effect = sql::CancelEffect;
        requests_->refresh(since);
        const auto tables = requests_->tables();
        const auto now = queue_.clock.now();
        std::optional<Effect> effect;
        claim::Effects removals;
        for (const auto& request : requests_->naming(job.id())) {
            if (!tables || !sql::supports_effect(queue_.table, request.effect))
                throw Error(ErrorCode::schema, "this subscription cannot complete the request");
            const QueueCanceller canceller(
                queue_, config_.table, request.effect, config_.effects, config_.recorder,
                queue_.database.lock_limits(std::chrono::milliseconds(500)));
            const auto found = canceller->look(job.id(), request.fingerprint, now).result;
            if (found == CancelResult::not_found || found == CancelResult::finished) continue;
            if (effect != Effect::remove) effect = request.effect;
            removals.push_back(tables->request_removal(request.id));
        }
        if (!effect) return std::nullopt;
        return Cancel{event_of(*effect), *effect, std::move(removals)};
    }

private:
    const consume::SubscriptionConfig& config_;
    const claim::Queue& queue_;
    const std::shared_ptr<CancelRequests> requests_;
};

} // namespace

std::unique_ptr<consume::Cancels> cancels_of(
    const consume::Consumer& consumer, std::shared_ptr<CancelRequests> requests) {
    return std::make_unique<SubscriptionCancels>(consumer, std::move(requests));
}

} // namespace rowq::detail::control
