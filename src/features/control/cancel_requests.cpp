#include "features/control/cancel_requests.hpp"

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

} // namespace rowq::detail::control
