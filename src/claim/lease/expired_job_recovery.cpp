#include "claim/lease/expired_job_recovery.hpp"

#include "claim/unclaimable_rows.hpp"
#include "db/conflict_retry.hpp"

namespace rowq::detail::claim {

bool ExpiredJobRecovery::poll() {
    constexpr std::chrono::milliseconds recovery_interval{500};
    if (!requeue_) return false;
    const auto inputs = queue_.inputs();
    if (std::chrono::abs(inputs.now - last_run_.load()) < recovery_interval) return false;
    const auto requeue = [&] {
        return query::run_in(queue_.database, limits_)(query::bind(*requeue_, inputs));
    };
    bool requeued = false;
    try {
        requeued = queue_.gate->run([&] { return db::retry_on_conflict(queue_.database, requeue); })
                       .affected > 0;
    } catch (const Error& error) {
        if (!is_rejected_update(queue_, error)) throw;
        const auto text = "jobs with an expired lease cannot be reset to pending: " + error.text();
        report_(queue_.located(Error(error.code(), text, error.details())));
    }
    last_run_ = queue_.clock.now();
    return requeued;
}

} // namespace rowq::detail::claim
