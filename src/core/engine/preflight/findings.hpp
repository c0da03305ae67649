// The result of the startup checks: a list of errors and warnings.
#pragma once

#include <rowq/error.hpp>

#include <string>
#include <vector>

namespace rowq::detail::preflight {

// An error prevents startup. A notice is logged like a warning, but describes a risk that a table may
// have to live with, so the doctor lists it as information.
enum class Severity { notice, warning, error };

struct Finding {
    ErrorCode code;
    std::string message;
    std::string hint = {}; // what to do; empty if the message already says so
    Severity severity = Severity::error;
    Error::Details details = {}; // set if the database reported the problem
    bool lists_grants = false;   // `hint` holds the privileges that the user lacks

    [[nodiscard]] std::string text() const {
        return hint.empty() ? message : message + ": " + hint;
    }
};
using Findings = std::vector<Finding>;

// Throws one Error that lists all errors, if there are any. Its code and cause are the first one's.
void throw_errors(Findings findings);

} // namespace rowq::detail::preflight
