// Attempts steps whose work is a C++ function, and turns what it returns or throws into their outcomes.
#pragma once

#include "features/workflow/step.hpp"

namespace rowq::detail::workflow {

// Stores the failure of a step whose function has thrown. Throws JobFailure if its value cannot be encoded.
void fail_step(OpenSteps& steps, std::size_t index, const std::exception_ptr& thrown);

// Attempts the steps that are due, on the calling thread and up to `concurrency - 1` others. Each function gets a Tx
// of its own. `bodies` are in the order of the steps.
void attempt_steps(
    OpenSteps& steps, std::span<const StepBody* const> bodies, std::size_t concurrency);

// Attempts a single step, if it is due, in a transaction on the application's connection.
void attempt_step_on(
    OpenSteps& step, StepConnection& connection, const std::function<std::string()>& body);

} // namespace rowq::detail::workflow
