#include "broker/limit_agent.hpp"

#include <algorithm>
#include <utility>

namespace rowq::detail::broker {

LimitAgent::LimitAgent(
    std::span<consume::Consumer* const> consumers, db::Limits limits, SameQueue same_queue)
    : consumers_(consumers),
      same_queue_(std::move(same_queue)),
      store_(consumers.front()->queue().database, consumers.front()->queue().table.name(), limits) {
}

// The tables of limits are newer than the others, so they may be missing or lack privileges.
control::Directives LimitAgent::read_with_directives(control::SharedState& shared, Time now) {
    constexpr std::chrono::seconds retry_interval{3};
    if (!available_ && now >= next_search_) {
        const auto access = store_.locate();
        available_ = access == control::TableAccess::readable;
        if (access == control::TableAccess::denied) warn_about_privileges();
        next_search_ = now + retry_interval;
    }
    if (!available_) return shared.directives();
    bool denied = false;
    try {
        auto directives = shared.directives(store_.statements().get());
        apply(directives.limits);
        return directives;
    } catch (const Error& error) {
        if (!control::is_unavailable(error)) throw;
        denied = error.cause() == ErrorCause::permission_denied;
    }
    available_ = false;
    auto directives = shared.directives();
    if (denied) warn_about_privileges();
    return directives;
}

void LimitAgent::warn_about_privileges() {
    if (std::exchange(warned_, true)) return;
    consumers_.front()->reporter().warn(
        "the database user may not read rowq's limits, so this process ignores new ones: " +
        store_.grants());
}

void LimitAgent::apply(std::span<const Limit> limits) {
    problem_.reset();
    for (auto* consumer : consumers_) {
        const auto& queue = consumer->queue();
        const auto selected = admission::select_limits(queue, limits, [&](const std::string& name) {
            return same_queue_(consumer->config().queue, name);
        });
        if (selected.stop_all())
            problem_ = queue.located(Error(ErrorCode::invalid_config, selected.problem));
        if (!consumer->set_limits(selected, store_.statements())) continue;
        if (!selected.closed_queues.empty())
            consumer->reporter().warn(selected.problem + "; until then, that queue's jobs wait");
        if (std::ranges::none_of(selected.all, &Limit::per_key) || !queue.key_plans) continue;
        if (queue.table.fair()) continue; // that warns at startup
        if (const auto& advice = queue.key_plans.value().index_advice; !advice.empty())
            consumer->reporter().warn(advice);
    }
}

void LimitAgent::check_enforceable() const {
    if (problem_) throw Error(*problem_);
}

} // namespace rowq::detail::broker
