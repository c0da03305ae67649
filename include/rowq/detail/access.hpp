// Lets rowq's implementation reach the private parts of its public classes.
#pragma once

#include <rowq/detail/api.hpp>

#include <utility>

namespace rowq::detail {

struct Access {
    template <class T>
    [[nodiscard]] static auto* type(const T& job) noexcept {
        return job.type_;
    }
    // Calls a private constructor.
    template <class T, class... Arguments>
    [[nodiscard]] static constexpr T make(Arguments&&... arguments) {
        return T(std::forward<Arguments>(arguments)...);
    }

    [[nodiscard]] static constexpr auto& description(const auto& table) noexcept {
        return table.description_;
    }
    [[nodiscard]] static constexpr auto& members(const auto& table) noexcept {
        return table.members_;
    }
    [[nodiscard]] static auto& row_mapper(const auto& table) noexcept { return table.row_mapper_; }
    [[nodiscard]] static auto& config(const auto& options) noexcept { return options.config_; }
    [[nodiscard]] static auto& options(auto& subscription) noexcept {
        return *subscription.options_;
    }
    [[nodiscard]] static auto handler_for(const auto& kinds, const auto& table) {
        return kinds.handler_for(table);
    }
    [[nodiscard]] static auto& target(const auto& session) noexcept { return session.target_; }
    [[nodiscard]] static auto& core(auto& broker) noexcept { return *broker.core_; }

    // Returns the internal state of a Delivery or a Tx.
    [[nodiscard]] static auto& state(const auto& handle) { return handle.state(); }
    [[nodiscard]] static auto shared_state(const auto& handle) noexcept { return handle.state_; }
    [[nodiscard]] static bool moved_from(const auto& handle) noexcept { return !handle.state_; }
};

} // namespace rowq::detail
