// Combines findings into one Error.
#include "preflight/findings.hpp"

namespace rowq::detail::preflight {

void throw_errors(Findings findings) {
    std::erase_if(findings, [](const Finding& f) { return f.severity != Severity::error; });
    if (findings.empty()) return;
    std::string text;
    for (const auto& finding : findings) {
        // In a list, each error is followed by its own server message.
        const Error error(finding.code, finding.text(), finding.details);
        text.append(text.empty() ? "" : "; ")
            .append(findings.size() > 1 ? error.what() : error.text());
    }
    throw Error(findings.front().code, text, findings.front().details);
}

} // namespace rowq::detail::preflight
