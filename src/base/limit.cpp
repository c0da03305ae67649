#include <rowq/limit.hpp>

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <string_view>
#include <utility>

namespace rowq {

std::int64_t Rate::effective_burst() const noexcept {
    const auto length = std::max<std::int64_t>(period.count(), 1);
    const auto count = std::clamp<std::int64_t>(jobs, 1, max_limit);
    return burst.value_or(std::min((count * 100 - 1) / length + 1, max_limit));
}

std::string to_string(const Rate& rate) {
    constexpr std::array<std::pair<std::int64_t, std::string_view>, 3> units{
        {{3'600'000, "h"}, {60'000, "m"}, {1'000, "s"}}};
    const std::int64_t length = rate.period.count();
    for (const auto& [size, unit] : units) {
        if (length == size) return fmt::format("{}/{}", rate.jobs, unit);
        if (length % size == 0) return fmt::format("{}/{}{}", rate.jobs, length / size, unit);
    }
    return fmt::format("{}/{}ms", rate.jobs, length);
}

} // namespace rowq
