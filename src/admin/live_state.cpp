#include "admin/live_state.hpp"

#include <algorithm>

namespace rowq::detail::admin {

const Pause* LiveState::pause_of(std::string_view queue) const noexcept {
    const auto found = std::ranges::find_if(
        pauses, [&](const Pause& pause) { return !pause.queue || *pause.queue == queue; });
    return found == pauses.end() ? nullptr : &*found;
}

LiveState read_live_state(const Target&) { return {}; }

} // namespace rowq::detail::admin
