// The Intake of a Consumer, as the other parts of its subscription reach it.
#pragma once

#include "core/engine/consume/schedule/intake.hpp"

#include <functional>
#include <mutex>

namespace rowq::detail::consume {

struct SharedIntake {
    std::mutex& mutex; // guards `intake`, and is needed for `dispatch`
    Intake& intake;
    std::function<void(runtime::Time)> dispatch; // lets threads act on a change of the intake
};

} // namespace rowq::detail::consume
