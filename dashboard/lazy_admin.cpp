#include "dashboard/lazy_admin.hpp"

#include "dashboard/api_error.hpp"

#include <utility>

namespace rowq::dashboard {

LazyAdmin::Permit::Permit(LazyAdmin& admin) : admin_(admin) {
    std::unique_lock lock(admin_.mutex_);
    const auto is_free = [&] { return admin_.permits_in_use_ < max_operations; };
    if (!admin_.permit_returned_.wait_for(lock, std::chrono::seconds(30), is_free))
        throw ApiError(
            503, "unavailable", "earlier queries on this table have not ended; try again later");
    ++admin_.permits_in_use_;
}

LazyAdmin::Permit::~Permit() {
    const std::lock_guard lock(admin_.mutex_);
    --admin_.permits_in_use_;
    admin_.permit_returned_.notify_one();
}

LazyAdmin::LazyAdmin(Broker& broker, DescribeTable describe)
    : broker_(broker), describe_(std::move(describe)) {}

Admin LazyAdmin::get() {
    const auto asked_at = std::chrono::steady_clock::now();
    const std::lock_guard lock(mutex_);
    if (admin_) return *admin_;
    // Callers that waited for a failed attempt share its error instead of timing out in turn.
    if (failure_ && asked_at < failed_at_) std::rethrow_exception(failure_);
    try {
        const AnyTable table = describe_();
        exporter_.watch(broker_, table);
        return admin_.emplace(broker_, table);
    } catch (...) {
        failure_ = std::current_exception();
        failed_at_ = std::chrono::steady_clock::now();
        throw;
    }
}

std::string LazyAdmin::metrics() {
    static_cast<void>(get());
    return exporter_.text();
}

PushResult LazyAdmin::push_again(const Id& job) {
    std::unique_lock lock(mutex_);
    const AnyTable table = describe_();
    lock.unlock();
    return rowq::push_again(broker_, table, job);
}

} // namespace rowq::dashboard
