// Passes the limits in the control tables to a broker's subscriptions to one table.
#pragma once

#include "consume/consumer.hpp"
#include "control/limit_store.hpp"
#include "control/shared_state.hpp"

#include <functional>
#include <optional>
#include <span>
#include <string>

namespace rowq::detail::broker {

// Limits fail closed: if they can no longer be read, the last known ones stay. Not thread safe.
class LimitAgent {
public:
    using Time = std::chrono::steady_clock::time_point;
    // Whether the table's queue column treats two names as equal.
    using SameQueue = std::function<bool(const std::string&, const std::string&)>;

    // `consumers` is not empty, and outlives the agent.
    LimitAgent(
        std::span<consume::Consumer* const> consumers, db::Limits limits, SameQueue same_queue);

    // Reads the directives, and in the same round trip the limits, which it applies. Throws what
    // SharedState::directives() throws.
    [[nodiscard]] control::Directives read_with_directives(control::SharedState& shared, Time now);
    // Throws `invalid_config` if a subscription cannot enforce one of its limits.
    void check_enforceable() const;

private:
    void apply(std::span<const Limit> limits);
    void warn_about_privileges();

    std::span<consume::Consumer* const> consumers_;
    SameQueue same_queue_;
    control::LimitStore store_;
    bool available_ = false;
    bool warned_ = false;
    Time next_search_{};
    std::optional<Error> problem_;
};

} // namespace rowq::detail::broker
