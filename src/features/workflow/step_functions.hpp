// Attempts steps whose work is a C++ function, and turns what it returns or throws into their outcomes.
#pragma once

#include "features/workflow/step.hpp"

namespace rowq::detail::workflow {

// Attempts the steps that are due, on the calling thread and up to `concurrency - 1` others. Each function gets a Tx
// of its own. `bodies` are in the order of the steps.
void attempt_steps(
    OpenSteps& steps, std::span<const StepBody* const> bodies, std::size_t concurrency);

// Attempts a single step, if it is due, in a transaction on the application's connection.
void attempt_step_on(
    OpenSteps& step, StepConnection& connection, const std::function<std::string()>& body);

} // namespace rowq::detail::workflow
