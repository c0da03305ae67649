// Asks the server whether it is read-only, using an idle pooled connection.
#include "broker/failover_probe.hpp"

#include "sql/dialect.hpp"

#include <array>
#include <utility>

namespace rowq::detail::broker {

FailoverProbe::FailoverProbe(db::Database& database)
    : pool_(database.pool()), read_only_(sql::dialect_for(database.kind()).read_only()) {}

bool FailoverProbe::poll(Time now) {
    constexpr std::chrono::seconds probe_interval{3};
    constexpr std::chrono::seconds probe_timeout{1};
    if (pool_ == nullptr || now < last_probe_ + probe_interval) return false;
    if (const auto connection = pool_->try_acquire_idle()) {
        const std::array calls{query::bind(read_only_.value(), {})};
        // Errors are ignored: the next claim or poll reports them.
        const auto answer = connection->try_run({calls, {.limits = {.response = probe_timeout}}});
        if (!answer.error && answer.results.front().rows() > 0) pool_->report_read_only();
    }
    return pool_->last_read_only() >= std::exchange(last_probe_, now);
}

} // namespace rowq::detail::broker
